package etcdfence

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdlist"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/wal"
)

// Nodes lists the registered nodes of the whole cluster, by ID. It leaves out those of an additional etcd that does not
// answer promptly.
func (c *Cluster) Nodes(ctx context.Context) ([]NodeInfo, error) {
	return c.findNodes(ctx, needs(etcdset.Main), c.folders.nodes)
}

// AllNodes is Nodes for a decision that must not overlook a node. It waits for every etcd of the cluster.
func (c *Cluster) AllNodes(ctx context.Context) ([]NodeInfo, error) {
	return c.findNodes(ctx, needsAll, c.folders.nodes)
}

// Nodes is that of Cluster, except that it never leaves out the shard's own nodes.
func (s *Shard) Nodes(ctx context.Context) ([]NodeInfo, error) {
	home, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	return s.findNodes(ctx, needs(etcdset.Main, home.name), s.folders.nodes)
}

// Peers lists the registered nodes of the shard, by ID. It needs no other etcd than the shard's.
func (s *Shard) Peers(ctx context.Context) ([]NodeInfo, error) {
	nodes, err := s.readNodes(ctx, s.folders.nodes)
	return slices.DeleteFunc(nodes, func(n NodeInfo) bool { return n.Shard != s.id }), err
}

// findNodes lists the registrations under a prefix in each etcd of the cluster.
func (c *Cluster) findNodes(ctx context.Context, needed func(string) bool, prefix string) ([]NodeInfo, error) {
	p, err := c.Placement(ctx)
	if err != nil && !denied(err) { // see followPlacement
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	parts, err := gather(ctx, c, c.asked(p), needed, func(ctx context.Context, to *conn) ([]NodeInfo, error) { return to.readNodes(ctx, prefix) })
	if err != nil {
		return nil, err
	}
	return mergeNodes(byEtcd(parts)), nil
}

func (c *conn) readNodes(ctx context.Context, prefix string) ([]NodeInfo, error) {
	v := nodesView{c: c, folder: prefix}
	if _, err := v.Sync(ctx); err != nil {
		return nil, err
	}
	return v.list(), nil
}

// mergeNodes returns a new slice, which is not nil.
func mergeNodes(parts [][]NodeInfo) []NodeInfo {
	all := []NodeInfo{}
	for _, part := range parts {
		all = append(all, part...)
	}
	if len(parts) > 1 {
		slices.SortFunc(all, func(a, b NodeInfo) int { return strings.Compare(a.ID, b.ID) })
	}
	return all
}

// WatchNodes calls fn with all registered nodes of the cluster, by ID, now and after each change, until ctx ends. While
// an etcd is unavailable, its nodes stay as they were last seen.
func (c *Cluster) WatchNodes(ctx context.Context, fn func([]NodeInfo)) error {
	return c.watchNodes(ctx, etcdset.Main, fn, func(ctx context.Context, to *conn, fn func([]NodeInfo)) error {
		return (&nodesView{c: to, folder: c.folders.nodes, fn: fn}).keep(ctx)
	})
}

// progressEvery is the least interval at which WatchPeers reports nothing but the progress of other shards.
const progressEvery = time.Second

// WatchPeers is WatchNodes for a node of the shard. The progress of other shards' nodes, such as Applied, may be
// late by 10 s, or by half a second per node if that is more.
func (s *Shard) WatchPeers(ctx context.Context, fn func([]NodeInfo)) error {
	home, err := s.connect(ctx)
	if err != nil {
		return err
	}
	return s.watchNodes(ctx, home.name, fn, func(ctx context.Context, to *conn, fn func([]NodeInfo)) error {
		return to.watchPeers(ctx, s.id, fn)
	})
}

func (c *Cluster) watchNodes(ctx context.Context, home string, fn func([]NodeInfo), watch func(context.Context, *conn, func([]NodeInfo)) error) error {
	w := mergedWatch[[]NodeInfo]{c: c, home: home, watch: watch, fn: func(parts [][]NodeInfo) { fn(mergeNodes(parts)) }}
	return w.run(ctx)
}

// nodesView is the view behind Nodes, WatchNodes, WatchPeers and WatchRelays.
type nodesView struct {
	c       *conn
	folder  string
	fn      func([]NodeInfo)
	canWait func(was, is NodeInfo) bool // nil: no change can

	nodes  map[string]NodeInfo // by key
	known  etcdlist.Listing    // of nodes, if they are of several shards
	told   []NodeInfo
	toldAt time.Time
	urgent bool // a change that cannot wait has not been told
}

func (v *nodesView) keep(ctx context.Context) error {
	return v.c.keepCurrent(ctx, v, v.folder, clientv3.WithPrefix())
}

func (v *nodesView) Sync(ctx context.Context) (int64, error) {
	l, changed, err := v.known.Refresh(ctx, v.c.readIf, v.folder)
	if err != nil {
		return 0, fmt.Errorf("list nodes: %w", err)
	}
	if !changed {
		return l.Revision, nil
	}
	v.nodes, v.known = make(map[string]NodeInfo), etcdlist.Listing{}
	for _, kv := range l.KVs {
		if err := v.set(kv); err != nil {
			return 0, err
		}
	}
	if v.spansShards() {
		v.known = l
	}
	v.tell()
	return l.Revision, nil
}

func (v *nodesView) spansShards() bool {
	shards := map[int]bool{}
	for _, n := range v.nodes {
		shards[n.Shard] = true
	}
	return len(shards) > 1
}

func (v *nodesView) Apply(_ context.Context, events []*clientv3.Event, last bool) error {
	v.known = etcdlist.Listing{} // a watch can have skipped other events if etcd was restored
	for _, ev := range events {
		if ev.Type != clientv3.EventTypePut {
			delete(v.nodes, string(ev.Kv.Key))
			v.urgent = true
		} else if err := v.set(ev.Kv); err != nil {
			return err
		}
	}
	if last && (v.urgent || time.Since(v.toldAt) >= progressEvery) {
		v.tell()
	}
	return nil
}

func (v *nodesView) set(kv *mvccpb.KeyValue) error {
	var n NodeInfo
	if err := json.Unmarshal(kv.Value, &n); err != nil {
		return fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
	}
	was, existed := v.nodes[string(kv.Key)]
	v.urgent = v.urgent || !existed || v.canWait == nil || !v.canWait(was, n)
	v.nodes[string(kv.Key)] = n
	return nil
}

func (v *nodesView) list() []NodeInfo {
	out := make([]NodeInfo, 0, len(v.nodes))
	for _, key := range slices.Sorted(maps.Keys(v.nodes)) { // a key ends with the ID
		out = append(out, v.nodes[key])
	}
	return out
}

// tell calls fn when there is something new.
func (v *nodesView) tell() {
	now := v.list()
	v.urgent, v.toldAt = false, time.Now()
	if v.fn == nil || v.told != nil && slices.Equal(now, v.told) {
		return
	}
	v.told = now
	v.fn(slices.Clone(now))
}
