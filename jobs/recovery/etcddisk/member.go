package etcddisk

import (
	"bytes"
	"context"
	"errors"
	"math"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3alarm"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/protobuf/proto"
)

// logger is silent, and panics where etcd would exit.
func logger() *zap.Logger { return zap.NewNop().WithOptions(zap.WithFatalHook(zapcore.WriteThenPanic)) }

// copyDatabase copies key by key, so that damaged pages are found here and not in one of etcd's goroutines.
func copyDatabase(to, from string) error {
	src, err := bolt.Open(from, 0, &bolt.Options{ReadOnly: true, Timeout: time.Second})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return errors.New("its etcd member is running: stop it first")
	} else if err != nil {
		return err
	}
	defer src.Close()
	dst, err := bolt.Open(to, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		return err
	}
	defer dst.Close()
	if err := bolt.Compact(dst, src, 32<<20); err != nil {
		return err
	}
	return dst.Update(func(tx *bolt.Tx) error { // etcd would resume a compaction in the background
		meta := tx.Bucket(schema.Meta.Name())
		if meta == nil {
			return errors.New("it is not an etcd database")
		}
		if scheduled := meta.Get(schema.ScheduledCompactKeyName); scheduled != nil {
			return meta.Put(schema.FinishedCompactKeyName, bytes.Clone(scheduled))
		}
		return nil
	})
}

// member is etcd's state machine without raft. No lease expires in it.
type member struct {
	apply.ApplierOptions
	applier     apply.UberApplier
	index, term uint64 // of the last applied entry
}

func openMember(path string) (*member, error) {
	lg := logger()
	tokens, err := auth.NewTokenProvider(lg, "", nil, 0)
	if err != nil {
		return nil, err
	}
	cfg := backend.DefaultBackendConfig(lg)
	cfg.Path, cfg.UnsafeNoFsync, cfg.BatchInterval = path, true, math.MaxInt64
	be := backend.New(cfg)
	m := &member{ApplierOptions: apply.ApplierOptions{
		Logger: lg, Backend: be, Cluster: membership.NewCluster(lg), RaftStatus: noRaft{}, QuotaBackendBytesCfg: -1, WarningApplyDuration: time.Hour,
	}}
	if m.AlarmStore, err = v3alarm.NewAlarmStore(lg, schema.NewAlarmBackend(lg, be)); err != nil {
		return nil, errors.Join(err, be.Close())
	}
	m.index, m.term = schema.ReadConsistentIndex(be.ReadTx())
	m.Lessor = lease.NewLessor(lg, be, m.Cluster, lease.LessorConfig{})
	m.KV = mvcc.New(lg, be, m.Lessor, mvcc.StoreConfig{})
	m.AuthStore = auth.NewAuthStore(lg, schema.NewAuthBackend(lg, be), tokens, 0)
	m.applier = apply.NewUberApplier(m.ApplierOptions)
	return m, nil
}

func (m *member) close() {
	m.Lessor.Stop()
	_ = errors.Join(m.KV.Close(), m.AuthStore.Close(), m.Backend.Close()) // the copy is deleted
}

// apply skips the requests that affect neither keys nor the outcome of later requests.
func (m *member) apply(e *raftpb.Entry) {
	m.index, m.term = e.GetIndex(), e.GetTerm()
	var r pb.InternalRaftRequest
	if e.GetType() != raftpb.EntryNormal || proto.Unmarshal(e.Data, &r) != nil || r.Header == nil { // or of etcd's v2 API
		return
	}
	if r.Compaction == nil && r.Authenticate == nil && r.ClusterVersionSet == nil && r.ClusterMemberAttrSet == nil && r.DowngradeInfoSet == nil {
		m.applier.Apply(&apply.InternalRaftRequestWrapper{InternalRaftRequest: &r, SkipRangeExecution: r.Txn != nil}, membership.ApplyBoth)
	}
}

func (m *member) keys(ctx context.Context, prefix string) (map[string][]byte, error) {
	r, err := m.KV.Range(ctx, []byte(prefix), []byte(clientv3.GetPrefixRangeEnd(prefix)), mvcc.RangeOptions{})
	if err != nil {
		return nil, err
	}
	keys := map[string][]byte{}
	for _, kv := range r.KVs {
		keys[string(kv.Key)] = kv.Value
	}
	return keys, nil
}

// noRaft fills in the headers of responses, which are discarded.
type noRaft struct{}

func (noRaft) MemberID() types.ID     { return 0 }
func (noRaft) Leader() types.ID       { return 0 }
func (noRaft) CommittedIndex() uint64 { return 0 }
func (noRaft) AppliedIndex() uint64   { return 0 }
func (noRaft) Term() uint64           { return 0 }
