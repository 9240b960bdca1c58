package etcdfence

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/wal"
)

// MaxShard is the highest number of a shard.
const MaxShard = 9999

var (
	// ErrSharded reports that the cluster has a topology.
	ErrSharded = errors.New("the cluster is sharded")
	// ErrHasData reports that a cluster cannot be created with several shards, because it exists already.
	ErrHasData = errors.New("the cluster already exists")
	// ErrTopologyGuard reports that a comparison given to UpdateTopology has failed.
	ErrTopologyGuard = errors.New("the topology was not changed: the caller is no longer the coordinator")
)

// ShardState is a shard's stage in its membership of a cluster.
type ShardState string

// The states. Removed is final.
const (
	Joining ShardState = "joining" // is receiving its first slots
	Active  ShardState = "active"
	Leaving ShardState = "leaving" // is giving up its slots
	Removed ShardState = "removed" // keeps its number from being reused
)

// ShardEntry is one shard of a Topology.
type ShardEntry struct {
	Number int        `json:"number"`
	State  ShardState `json:"state"`
	// Initial are the slots that the shard has started with, in generation 1. They never change.
	Initial slot.Set `json:"initial,omitzero"`
}

// Topology lists the shards of a sharded cluster. Who owns a slot now is in the shards' logs, not here.
//
// The nil Topology is that of a cluster that is not sharded: shard 0 is active and has all slots.
type Topology struct {
	ID     string       `json:"id"`     // random; tells the cluster from another one of the same name
	Shards []ShardEntry `json:"shards"` // ordered by number
}

func (t *Topology) entries() []ShardEntry {
	if t == nil {
		return []ShardEntry{{Number: 0, State: Active, Initial: slot.All()}}
	}
	return t.Shards
}

// Shard returns the entry of a shard, or nil if it has never joined.
func (t *Topology) Shard(number int) *ShardEntry {
	all := t.entries()
	for i := range all {
		if all[i].Number == number {
			return &all[i]
		}
	}
	return nil
}

// Has reports whether a shard has joined and has not been removed.
func (t *Topology) Has(number int) bool {
	s := t.Shard(number)
	return s != nil && s.State != Removed
}

// Members returns the numbers of the shards that have joined and have not been removed.
func (t *Topology) Members() (numbers []int) {
	for _, s := range t.entries() {
		if s.State != Removed {
			numbers = append(numbers, s.Number)
		}
	}
	return numbers
}

// NextNumber returns the number after the highest one that was ever used.
func (t *Topology) NextNumber() int {
	all := t.entries()
	return all[len(all)-1].Number + 1
}

// InitialMap returns the owner of every slot before any move.
func (t *Topology) InitialMap() *slot.Map {
	m := new(slot.Map)
	for _, s := range t.entries() {
		m.Learn(slot.Claim{Slots: s.Initial, Shard: s.Number, Generation: 1})
	}
	return m
}

// check validates a topology by itself.
func (t *Topology) check() error {
	var assigned slot.Set
	for i, s := range t.Shards {
		switch {
		case s.Number < 0 || s.Number > MaxShard:
			return fmt.Errorf("shard number %d is not between 0 and %d", s.Number, MaxShard)
		case i > 0 && s.Number <= t.Shards[i-1].Number:
			return fmt.Errorf("shard %d is listed twice or out of order", s.Number)
		case !slices.Contains([]ShardState{Joining, Active, Leaving, Removed}, s.State):
			return fmt.Errorf("shard %d has the unknown state %q", s.Number, s.State)
		case !assigned.Intersect(s.Initial).Empty():
			return fmt.Errorf("shard %d starts with slots of another shard", s.Number)
		}
		assigned = assigned.Union(s.Initial)
	}
	switch {
	case assigned.Len() != slot.Count:
		return fmt.Errorf("no shard starts with slots %s", slot.All().Minus(assigned))
	case len(t.Members()) == 0:
		return errors.New("the last shard cannot be removed")
	}
	return nil
}

// checkSuccessor validates next as a change of t.
func (t *Topology) checkSuccessor(next *Topology) error {
	if t != nil && t.ID != next.ID {
		return errors.New("the topology's ID cannot change")
	}
	for _, was := range t.entries() {
		switch is := next.Shard(was.Number); {
		case is == nil:
			return fmt.Errorf("shard %d must stay listed, so that its number is not reused", was.Number)
		case is.Initial != was.Initial:
			return fmt.Errorf("the initial slots of shard %d cannot change", was.Number)
		case was.State == Removed && is.State != Removed:
			return fmt.Errorf("shard %d was removed, and its number cannot be reused: start the new shard with --shard %d", was.Number, t.NextNumber())
		}
	}
	return next.check()
}

func parseTopology(kv *mvccpb.KeyValue) (*Topology, error) {
	if kv == nil {
		return nil, nil
	}
	t := new(Topology)
	err := json.Unmarshal(kv.Value, t)
	if err == nil {
		err = t.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
	}
	return t, nil
}

func newTopologyID() string { return strings.ToLower(rand.Text()) }

// Topology reads the cluster's topology, trying until ctx ends. It returns nil if the cluster is not sharded.
func (c *Cluster) Topology(ctx context.Context) (*Topology, error) {
	resp, err := c.read(ctx, clientv3.OpGet(c.folders.topology))
	if err != nil {
		return nil, fmt.Errorf("read the topology: %w", err)
	}
	return parseTopology(kvOf(resp, 0))
}

// RefuseSharded returns an error that wraps ErrSharded if the cluster is sharded. what names an operation that
// handles only one shard, such as "importing into one shard".
func (c *Cluster) RefuseSharded(ctx context.Context, what string) error {
	t, err := c.Topology(ctx)
	if err != nil || t == nil {
		return err
	}
	return fmt.Errorf("%w, and %s does not support sharded clusters", ErrSharded, what)
}

// CreateTopology creates a cluster whose shards, numbered from 0, share the slots evenly. It must be called before
// any node starts. Errors: ErrSharded, ErrHasData.
func (c *Cluster) CreateTopology(ctx context.Context, shards int) (*Topology, error) {
	return c.createTopology(ctx, shards, clientv3.Compare(clientv3.CreateRevision(c.folders.shards), "=", 0).WithPrefix())
}

// SeedTopology is CreateTopology for a cluster whose shards may have claimed their objects already, as an import
// does before it stores anything. It requires only that s, which must be shard 0, is not initialized.
// Errors: ErrSharded, ErrHasData.
func (s *Shard) SeedTopology(ctx context.Context, shards int) (*Topology, error) {
	if s.id != 0 {
		return nil, fmt.Errorf("a topology cannot be created through shard %d", s.id)
	}
	return s.createTopology(ctx, shards, clientv3.Compare(clientv3.CreateRevision(s.k.sealed), "=", 0))
}

// createTopology stores the first topology, if noData holds.
func (c *Cluster) createTopology(ctx context.Context, shards int, noData clientv3.Cmp) (*Topology, error) {
	if shards < 1 || shards > MaxShard+1 {
		return nil, fmt.Errorf("the number of shards must be between 1 and %d, not %d", MaxShard+1, shards)
	}
	t := &Topology{ID: newTopologyID()}
	for i, r := range slot.Split(shards) {
		t.Shards = append(t.Shards, ShardEntry{Number: i, State: Active, Initial: slot.SetOf(r)})
	}
	value := mustJSON(t)
	txn := clientv3.OpTxn(
		[]clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(c.folders.topology), "=", 0), noData},
		[]clientv3.Op{clientv3.OpPut(c.folders.topology, value)},
		[]clientv3.Op{clientv3.OpGet(c.folders.topology)})
	var resp *clientv3.TxnResponse
	err := c.retry(ctx, "create topology", func() (err error) {
		resp, err = c.do(ctx, "put", requestTimeout, txn)
		return err
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("create the topology: %w", err)
	case resp.Succeeded:
		return t, nil
	case kvOf(resp, 0) == nil:
		return nil, fmt.Errorf("%w: change its number of shards with redoubt reshard", ErrHasData)
	case string(kvOf(resp, 0).Value) == value:
		return t, nil // an earlier attempt has succeeded
	}
	return nil, fmt.Errorf("%w already: change its number of shards with redoubt reshard", ErrSharded)
}

// UpdateTopology changes the topology by compare-and-swap, and returns the result. change edits a copy, and may
// append shards in any order. It is called again after a conflict or a lost response, so it must be idempotent.
// The first call makes a cluster sharded: change then gets a topology in which shard 0 has all slots.
//
// Errors: those of change and CheckJoin, and ErrTopologyGuard if a guard fails.
func (c *Cluster) UpdateTopology(ctx context.Context, change func(*Topology) error, guards ...clientv3.Cmp) (*Topology, error) {
	var b backoff.Backoff
	for {
		resp, err := c.read(ctx, clientv3.OpGet(c.folders.topology))
		if err != nil {
			return nil, fmt.Errorf("read the topology: %w", err)
		}
		kv := kvOf(resp, 0)
		next, err := c.changedTopology(ctx, kv, change)
		if err != nil {
			return nil, err
		}
		swap := clientv3.OpTxn(
			[]clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(c.folders.topology), "=", kv.GetModRevision())},
			[]clientv3.Op{clientv3.OpPut(c.folders.topology, mustJSON(next))}, nil)
		resp, err = c.do(ctx, "put", requestTimeout, clientv3.OpTxn(guards, []clientv3.Op{swap}, nil))
		switch {
		case err != nil && permanent(err):
			return nil, fmt.Errorf("update the topology: %w", err)
		case err != nil:
		case !resp.Succeeded:
			return nil, ErrTopologyGuard
		case resp.Responses[0].GetResponseTxn().Succeeded:
			return next, nil
		}
		if cause := backoff.Sleep(ctx, b.Next()); cause != nil {
			return nil, fmt.Errorf("update the topology: %w", errors.Join(cause, err))
		}
	}
}

// changedTopology applies change to the stored topology and validates the result.
func (c *Cluster) changedTopology(ctx context.Context, stored *mvccpb.KeyValue, change func(*Topology) error) (*Topology, error) {
	was, err := parseTopology(stored)
	if err != nil {
		return nil, err
	}
	next := &Topology{ID: newTopologyID(), Shards: slices.Clone(was.entries())}
	if was != nil {
		next.ID = was.ID
	}
	if err := change(next); err != nil {
		return nil, err
	}
	slices.SortFunc(next.Shards, func(a, b ShardEntry) int { return a.Number - b.Number })
	if err := was.checkSuccessor(next); err != nil {
		return nil, err
	}
	joining := slices.DeleteFunc(next.Members(), was.Has)
	if was != nil && len(joining) == 0 {
		return next, nil
	}
	nodes, err := c.AllNodes(ctx)
	if err != nil {
		return nil, err
	}
	return next, CheckJoin(was, joining, nodes)
}

// WatchTopology calls fn with the topology, nil while the cluster is not sharded, now and after each change, until
// ctx ends or fn fails. It survives etcd outages. fn may keep the topology.
func (c *Cluster) WatchTopology(ctx context.Context, fn func(*Topology) error) error {
	return c.keepCurrent(ctx, &topologyView{c: c, fn: fn, told: -1}, c.folders.topology)
}

// topologyView is the view behind WatchTopology.
type topologyView struct {
	c    *Cluster
	fn   func(*Topology) error
	told int64 // ModRevision; 0: absent, -1: nothing was reported yet
}

func (v *topologyView) Sync(ctx context.Context) (int64, error) {
	key := v.c.folders.topology
	var changed []clientv3.Cmp
	if v.told > 0 { // the value grows with the number of shards
		changed = append(changed, clientv3.Compare(clientv3.ModRevision(key), "!=", v.told))
	}
	resp, err := v.c.readIf(ctx, changed, clientv3.OpGet(key))
	if err != nil {
		return 0, fmt.Errorf("read the topology: %w", err)
	}
	if !resp.Succeeded {
		return resp.Header.Revision, nil
	}
	return resp.Header.Revision, v.tell(kvOf(resp, 0))
}

func (v *topologyView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	if last := events[len(events)-1]; last.Type == clientv3.EventTypePut {
		return v.tell(last.Kv)
	}
	return v.tell(nil)
}

func (v *topologyView) tell(kv *mvccpb.KeyValue) error {
	if kv.GetModRevision() == v.told {
		return nil
	}
	t, err := parseTopology(kv)
	if err != nil {
		return err
	}
	v.told = kv.GetModRevision()
	return v.fn(t)
}
