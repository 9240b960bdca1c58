package etcdfence

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

func (k *keys) verify() string        { return k.shard + etcdkeys.ShardVerify }
func (k *keys) verifyRecord() string  { return k.verify() + "record" }
func (k *keys) verifyRequest() string { return k.verify() + "request" }
func (k *keys) verifyReports() string { return k.verify() + "reports/" }

// Verification is a shard's keys under verify/. Package snapshot/verdict defines their values.
type Verification struct {
	Record    []byte            // written by the primary; nil: none
	Revision  int64             // at which Record was written
	Requested int64             // the revision of the newest request for a round; 0: none
	Reports   map[string][]byte // written since Record, by their names
}

// Verification reads the shard's keys under verify/.
func (s *Shard) Verification(ctx context.Context) (Verification, error) {
	v := verifyView{s: s, fn: func(Verification) {}}
	_, err := v.Sync(ctx)
	return v.now, err
}

// WatchVerification calls fn with those keys, now and after changes, until ctx ends. It survives etcd outages.
func (s *Shard) WatchVerification(ctx context.Context, fn func(Verification)) error {
	return s.keepCurrent(ctx, &verifyView{s: s, fn: fn}, s.k.verify(), clientv3.WithPrefix())
}

// RequestVerification asks the primary for a round, and returns the request's revision. Error: ErrGuard, if the
// shard does not exist.
func (s *Shard) RequestVerification(ctx context.Context) (int64, error) {
	exists := []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(s.k.sealed), ">", 0)}
	resp, err := s.guarded(ctx, "request a verification", exists, clientv3.OpPut(s.k.verifyRequest(), ""))
	if err != nil {
		return 0, err
	}
	return resp.Header.Revision, nil
}

// ReportVerification stores a report. Error: ErrGuard, if the record is no longer that of the revision.
func (s *Shard) ReportVerification(ctx context.Context, revision int64, name string, report []byte) error {
	_, err := s.guarded(ctx, "report a checksum", []clientv3.Cmp{s.k.verifyRecordAt(revision)}, clientv3.OpPut(s.k.verifyReports()+name, string(report)))
	return err
}

// RecordVerification replaces the record of a revision, deletes all reports, and returns the new revision.
// Error: ErrGuard, if the term is over or the record has changed, perhaps by an earlier attempt of this call.
func (t *Term) RecordVerification(ctx context.Context, revision int64, record []byte) (int64, error) {
	ctx, release := t.bind(ctx)
	defer release()
	k := &t.s.k
	resp, err := t.s.guarded(ctx, "record a verification", []clientv3.Cmp{t.isLeader(), k.verifyRecordAt(revision)},
		clientv3.OpPut(k.verifyRecord(), string(record)), clientv3.OpDelete(k.verifyReports(), clientv3.WithPrefix()))
	if err != nil {
		return 0, err
	}
	return resp.Header.Revision, nil
}

func (k *keys) verifyRecordAt(revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(k.verifyRecord()), "=", revision)
}

// verifyView is the view behind WatchVerification.
type verifyView struct {
	s   *Shard
	fn  func(Verification)
	now Verification
}

func (v *verifyView) Sync(ctx context.Context) (int64, error) {
	resp, err := v.s.read(ctx, clientv3.OpGet(v.s.k.verify(), clientv3.WithPrefix()))
	if err != nil {
		return 0, fmt.Errorf("read the shard's verification: %w", err)
	}
	v.now = Verification{Reports: map[string][]byte{}}
	for _, kv := range resp.Responses[0].GetResponseRange().GetKvs() {
		v.set(kv)
	}
	v.fn(v.now)
	return resp.Header.Revision, nil
}

func (v *verifyView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	v.now.Reports = maps.Clone(v.now.Reports) // fn may have kept it
	for _, ev := range events {
		if ev.Type == clientv3.EventTypePut {
			v.set(ev.Kv)
		} else {
			v.set(&mvccpb.KeyValue{Key: ev.Kv.Key})
		}
	}
	v.fn(v.now)
	return nil
}

// set takes in a key, which was deleted if it has no revision.
func (v *verifyView) set(kv *mvccpb.KeyValue) {
	key := string(kv.Key)
	switch name, isReport := strings.CutPrefix(key, v.s.k.verifyReports()); {
	case key == v.s.k.verifyRecord():
		v.now.Record, v.now.Revision = kv.Value, kv.ModRevision
	case key == v.s.k.verifyRequest():
		v.now.Requested = kv.ModRevision
	case isReport && kv.ModRevision == 0:
		delete(v.now.Reports, name)
	case isReport:
		v.now.Reports[name] = kv.Value
	}
}
