package etcdfence

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// RepairAction is what a RepairRequest asks of a node.
type RepairAction string

// The actions.
const (
	// PublishSnapshot publishes a node's memory, so that no start needs an older object.
	PublishSnapshot RepairAction = "snapshot"
	// KeepNodes replaces storage's version of the data with the one on which the nodes agree.
	KeepNodes RepairAction = "keep-nodes"
	// KeepPrimary replaces the version of storage and of all replicas with the primary's.
	KeepPrimary RepairAction = "keep-primary"
	// KeepLog replaces the primary's version with storage's.
	KeepLog RepairAction = "keep-log"
)

// RepairClaimTime is how long a request waits for a node before it expires.
const RepairClaimTime = time.Minute

// ErrRepairRunning refuses a request while a node works on another one.
var ErrRepairRunning = errors.New("another repair of the shard is in progress")

// Repair is the value of a shard's repair key.
type Repair struct {
	Request RepairRequest `json:"request,omitzero"` // the latest
	// Generation counts the completed repairs. A node that could not apply an entry reloads when it rises.
	Generation uint64 `json:"generation,omitempty"`
	// Floor is the generation that last changed the data. Replicas that have loaded before it must reload.
	Floor uint64 `json:"floor,omitempty"`
	// Rejected is the time, in Unix nanoseconds, of the verdict that KeepLog has resolved. Nodes that differed from storage in it must reload.
	Rejected int64 `json:"rejected,omitempty,string"`
}

// RepairRequest is a request and its outcome. Once a node has claimed it, it no longer needs its sender.
type RepairRequest struct {
	ID     string       `json:"id"`
	Action RepairAction `json:"action"`
	Reason string       `json:"reason,omitempty"`
	Node   string       `json:"node,omitempty"`  // empty: any suitable node, until one claims it
	Epoch  int64        `json:"epoch,omitempty"` // for KeepPrimary and KeepLog: Node's term; 0: there is no primary
	Time   time.Time    `json:"time"`
	Claim  string       `json:"claim,omitempty"` // NodeInfo.Key of the process that works on it

	Done     bool   `json:"done,omitempty"`
	Error    string `json:"error,omitempty"`
	Saved    string `json:"saved,omitempty"`    // URL of the version that was not kept
	Snapshot string `json:"snapshot,omitempty"` // name of the snapshot that was published
	Skipped  int    `json:"skipped,omitempty"`  // entries with effects that cannot be applied, which storage's version lacks
}

// Waiting reports whether a node may still claim the request.
func (r RepairRequest) Waiting(now time.Time) bool {
	return r.ID != "" && r.Claim == "" && !r.Done && now.Sub(r.Time) < RepairClaimTime
}

// Running reports whether one of the registered nodes works on the request.
func (r RepairRequest) Running(nodes []NodeInfo) bool {
	return r.Claim != "" && !r.Done && slices.ContainsFunc(nodes, func(n NodeInfo) bool { return n.Key == r.Claim })
}

// NodeRepair is a node's part in repairs. It is zero for versions that take none.
type NodeRepair struct {
	Supported  bool   `json:"supported,omitempty"`
	Generation uint64 `json:"generation,omitempty"` // of Repair, when the node loaded its data
	// Quarantine says why the node neither serves nor leads. Its Role is then "loading".
	Quarantine string `json:"quarantine,omitempty"`
	// Halted is set if only `redoubt repair` ends the quarantine.
	Halted bool `json:"halted,omitempty"`
	// Disputed is set if the node's data differs from the log's, but may be the only correct copy.
	Disputed bool   `json:"disputed,omitempty"`
	Error    string `json:"error,omitempty"` // why it cannot save its data, which it does before it reloads
	Saved    string `json:"saved,omitempty"` // URL of the data that it last saved
	// Recurrences counts how often its data has recently differed again after a reload. Any makes it the last choice as primary.
	Recurrences int `json:"recurrences,omitempty"`
	// ReloadAt is set while it delays a reload for that reason. It has been outvoted, and has saved its data.
	ReloadAt time.Time `json:"reload_at,omitzero"`
}

func (k *keys) repair() string { return k.shard + etcdkeys.ShardRepair }

// Repair reads the shard's repair record.
func (s *Shard) Repair(ctx context.Context) (Repair, error) {
	r, _, err := s.readRepair(ctx)
	return r, err
}

func (s *Shard) readRepair(ctx context.Context) (_ Repair, revision int64, _ error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.repair()))
	if err != nil {
		return Repair{}, 0, fmt.Errorf("read the repair record: %w", err)
	}
	return parseRepair(kvOf(resp, 0)), resp.Header.Revision, nil
}

// parseRepair takes a damaged value for none, because it must not stop the nodes.
func parseRepair(kv *mvccpb.KeyValue) (r Repair) {
	if kv == nil || json.Unmarshal(kv.Value, &r) != nil {
		return Repair{}
	}
	return r
}

// UpdateRepair changes the record atomically, and returns the result. It may call change several times, also with
// the result of an earlier call whose response was lost.
func (s *Shard) UpdateRepair(ctx context.Context, change func(*Repair) error) (Repair, error) {
	for {
		was, rev, err := s.readRepair(ctx)
		if err != nil {
			return was, err
		}
		next := was
		if err := change(&next); err != nil || next == was {
			return was, err
		}
		unchanged := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(s.k.repair()), "<", rev+1)}
		if _, err := s.guarded(ctx, "write the repair record", unchanged, clientv3.OpPut(s.k.repair(), mustJSON(next))); !errors.Is(err, ErrGuard) {
			return next, err
		}
	}
}

// RequestRepair stores a request, and sets its ID and Time. If one with the same action is running, it returns that instead.
// A request that names no node does not replace a waiting one. Error: ErrRepairRunning.
func (s *Shard) RequestRepair(ctx context.Context, request RepairRequest) (RepairRequest, error) {
	request.ID, request.Time = rand.Text(), time.Now().UTC()
	r, err := s.UpdateRepair(ctx, func(r *Repair) error {
		nodes, err := s.Peers(ctx)
		switch busy := r.Request.Running(nodes) || request.Node == "" && r.Request.Waiting(request.Time); {
		case err != nil, r.Request.ID == request.ID:
		case !busy:
			r.Request = request
		case r.Request.Action != request.Action:
			err = fmt.Errorf("%w (%s)", ErrRepairRunning, r.Request.Action)
		}
		return err
	})
	return r.Request, err
}

// RequestSnapshot asks for a snapshot from the memory of a node against which verification has found nothing.
// It does not wait; Repair has the outcome. Error: ErrRepairRunning.
func (s *Shard) RequestSnapshot(ctx context.Context, reason string) error {
	_, err := s.RequestRepair(ctx, RepairRequest{Action: PublishSnapshot, Reason: reason})
	return err
}

// LockReload lets one differing replica reload at a time. It works like BecomeSnapshotter, with a key of its own.
func (s *Shard) LockReload(ctx context.Context, nodeID string) (unlock func(), _ error) {
	l, err := s.lock(ctx, s.k.shard+etcdkeys.ShardReloading, nodeID)
	if err != nil {
		return nil, err
	}
	return l.Close, nil
}

// WatchRepair calls fn with the record, now and after changes, until ctx ends. It survives etcd outages.
func (s *Shard) WatchRepair(ctx context.Context, fn func(Repair)) error {
	return s.keepCurrent(ctx, repairView{s, fn}, s.k.repair())
}

// repairView is the view behind WatchRepair.
type repairView struct {
	s  *Shard
	fn func(Repair)
}

func (v repairView) Sync(ctx context.Context) (int64, error) {
	r, rev, err := v.s.readRepair(ctx)
	if err == nil {
		v.fn(r)
	}
	return rev, err
}

func (v repairView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	for _, ev := range events {
		v.fn(parseRepair(ev.Kv))
	}
	return nil
}
