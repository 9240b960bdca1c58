package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// firstLevel is that of shards that say none.
const firstLevel = 1

// shardLevel is the value of shards/<nnnn>/level. A shard without the key is at
// firstLevel.
type shardLevel struct {
	Level int       `json:"level"`
	Time  time.Time `json:"time"` // when it was raised
}

func (k *keys) level() string { return k.shard + etcdkeys.ShardLevel }

// Level is the level that the shard's nodes must read, see package wal/level.
func (s *Shard) Level(ctx context.Context) (int, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.level()))
	if err != nil {
		return 0, fmt.Errorf("read the shard's level: %w", err)
	}
	return parseLevel(kvOf(resp, 0))
}

// BeginLevel sets the level of a shard that is about to be initialized with data that
// needs it.
func (s *Shard) BeginLevel(ctx context.Context, to int) error {
	if to <= firstLevel {
		return nil
	}
	err := s.retry(ctx, "begin level", func() error {
		_, err := s.do(ctx, "put", requestTimeout, clientv3.OpTxn(
			[]clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(s.k.sealed), "=", 0)},
			[]clientv3.Op{s.putLevel(to)}, nil))
		return err
	})
	if err != nil {
		return fmt.Errorf("begin shard at level %d: %w", to, err)
	}
	return nil
}

func (s *Shard) putLevel(to int) clientv3.Op {
	return clientv3.OpPut(s.k.level(), mustJSON(shardLevel{to, time.Now().UTC()}))
}

// RaiseLevel raises the shard's level to one that all its nodes read: may is asked with
// those that are registered in its etcd, and the level rises only if no node has registered
// since and none of the shard's has changed, this term still owns the shard and nobody else has raised it. It
// returns the level that the shard is at then; below to when may said no.
func (t *Term) RaiseLevel(ctx context.Context, to int, may func([]NodeInfo) bool) (int, error) {
	ctx, release := t.bind(ctx)
	defer release()
	s := t.s
	var b backoff.Backoff
	for {
		at, unchanged, err := s.prepareRaise(ctx, to, may)
		if unchanged == nil {
			return at, err
		}
		resp, err := s.do(ctx, "put", t.attemptTimeout(), clientv3.OpTxn(
			append(unchanged, t.isLeader()),
			[]clientv3.Op{s.putLevel(to)},
			[]clientv3.Op{clientv3.OpGet(s.k.leader)}))
		switch {
		case err == nil && resp.Succeeded:
			return to, nil
		case err == nil && !t.leads(kvOf(resp, 0)):
			return at, t.fenced("level not raised to %d, leader key changed", to)
		case err != nil && permanent(err):
			return at, fmt.Errorf("raise level: %w", err)
		}
		// A node has said how far it is, or the answer was lost: look again.
		if cause := backoff.Sleep(ctx, b.Next()); cause != nil {
			return at, t.ended(cause, fmt.Sprintf("raise level to %d: %v", to, err))
		}
	}
}

// RaiseLevel is Term.RaiseLevel for a node that does not lead. The cluster must have finalized the level. A primary
// continues to write its former level until its watch reports the new one.
func (s *Shard) RaiseLevel(ctx context.Context, to int, may func([]NodeInfo) bool) (int, error) {
	var b backoff.Backoff
	for {
		at, unchanged, err := s.prepareRaise(ctx, to, may)
		if unchanged == nil {
			return at, err
		}
		_, err = s.guarded(ctx, "raise level", unchanged, s.putLevel(to))
		if err == nil {
			return to, nil
		}
		if !errors.Is(err, ErrGuard) {
			return at, err
		}
		if err := backoff.Sleep(ctx, b.Next()); err != nil {
			return at, err
		}
	}
}

// prepareRaise returns the shard's level. If that is below to and may agrees, it also returns the comparisons that hold
// while the level and the nodes are as may has seen them.
func (s *Shard) prepareRaise(ctx context.Context, to int, may func([]NodeInfo) bool) (at int, unchanged []clientv3.Cmp, _ error) {
	nodes := nodesView{c: s.conn, folder: s.folders.nodes}
	rev, err := nodes.Sync(ctx)
	if err != nil {
		return 0, nil, fmt.Errorf("raise level: %w", err)
	}
	at, err = s.Level(ctx)
	if err != nil {
		return 0, nil, err
	}
	if at >= to || !may(nodes.list()) {
		return at, nil, nil
	}

	unchanged = []clientv3.Cmp{
		clientv3.Compare(clientv3.ModRevision(s.k.level()), "<", rev+1),
		clientv3.Compare(clientv3.CreateRevision(s.folders.nodes), "<", rev+1).WithPrefix(),
	}
	// Busy nodes update their registrations all the time. In a large cluster, some node always has.
	for key, n := range nodes.nodes {
		if n.Shard == s.id {
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(key), "<", rev+1))
		}
	}
	return at, unchanged, nil
}

// leads tells whether a leader key is this term's.
func (t *Term) leads(leader *mvccpb.KeyValue) bool {
	return leader != nil && leader.CreateRevision == t.createRev
}

// WatchLevel calls fn with the shard's level, as it is and whenever it rises, until ctx
// ends or fn fails. It survives etcd being away.
func (s *Shard) WatchLevel(ctx context.Context, fn func(int) error) error {
	return s.keepCurrent(ctx, &levelView{s: s, fn: fn}, s.k.level())
}

// levelView is the view behind WatchLevel.
type levelView struct {
	s    *Shard
	fn   func(int) error
	told int
}

func (v *levelView) Sync(ctx context.Context) (int64, error) {
	resp, err := v.s.read(ctx, clientv3.OpGet(v.s.k.level()))
	if err != nil {
		return 0, fmt.Errorf("watch the shard's level: %w", err)
	}
	return resp.Header.Revision, v.tell(kvOf(resp, 0))
}

func (v *levelView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	for _, ev := range events {
		if ev.Type != clientv3.EventTypePut {
			continue
		}
		if err := v.tell(ev.Kv); err != nil {
			return err
		}
	}
	return nil
}

func (v *levelView) tell(kv *mvccpb.KeyValue) error {
	at, err := parseLevel(kv)
	if err != nil || at <= v.told {
		return err
	}
	v.told = at
	return v.fn(at)
}

func parseLevel(kv *mvccpb.KeyValue) (int, error) {
	if kv == nil {
		return firstLevel, nil
	}
	var l shardLevel
	if err := json.Unmarshal(kv.Value, &l); err != nil || l.Level < firstLevel {
		return 0, fmt.Errorf("%w: etcd key %s: level %d (%v)", wal.ErrCorrupt, kv.Key, l.Level, err)
	}
	return l.Level, nil
}
