package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// A busy node updates its registration every second. If all nodes watched nodes/, etcd's traffic would grow with the
// square of the cluster. So a registration has two copies, which are written in its transaction and share its lease.
// The one in peers/<nnnn>/ is complete, and is for the node's own shard. The one in directory/ omits the node's
// progress, so it rarely changes.

// pollPerNode is what each node adds to the interval at which the progress of other shards is read.
const pollPerNode = 500 * time.Millisecond

func (f folders) peersOf(shard int) string { return fmt.Sprintf("%s%04d/", f.peers, shard) }

// withProgressOf replaces the fields that change often, and on which no node of another shard acts.
func (n NodeInfo) withProgressOf(o NodeInfo) NodeInfo {
	n.Applied, n.Memory, n.Placement, n.Updated = o.Applied, o.Memory, o.Placement, o.Updated
	n.Snapshotting, n.SlowReplayFrom, n.Clock = o.Snapshotting, o.SlowReplayFrom, o.Clock
	return n
}

// putCopies writes the copies of a registration.
func (f folders) putCopies(n NodeInfo, lease clientv3.LeaseID) []clientv3.Op {
	key, entry := f.directory+n.ID, mustJSON(n.withProgressOf(NodeInfo{}))
	current := []clientv3.Cmp{clientv3.Compare(clientv3.Value(key), "=", entry), clientv3.Compare(clientv3.LeaseValue(key), "=", lease)}
	return []clientv3.Op{
		clientv3.OpPut(f.peersOf(n.Shard)+n.ID, mustJSON(n), clientv3.WithLease(lease)),
		clientv3.OpTxn(current, nil, []clientv3.Op{clientv3.OpPut(key, entry, clientv3.WithLease(lease))}),
	}
}

func lacksCopies(n NodeInfo) bool { return !n.Cluster.Copies }

// mayWatchCopies reports whether there are other shards, and all nodes write copies.
func mayWatchCopies(nodes []NodeInfo, shard int) bool {
	return !slices.ContainsFunc(nodes, lacksCopies) &&
		slices.ContainsFunc(nodes, func(n NodeInfo) bool { return n.Shard != shard })
}

var errOtherWatch = errors.New("the nodes need the other kind of watch")

// watchPeers is Shard.WatchPeers in one etcd.
func (c *conn) watchPeers(ctx context.Context, shard int, fn func([]NodeInfo)) error {
	for {
		if err := c.watchOriginals(ctx, shard, fn); !errors.Is(err, errOtherWatch) {
			return err
		}
		if err := c.watchCopies(ctx, shard, fn); !errors.Is(err, errOtherWatch) {
			return err
		}
	}
}

func (c *conn) watchOriginals(ctx context.Context, shard int, fn func([]NodeInfo)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	v := &nodesView{
		c: c, folder: c.folders.nodes,
		canWait: func(was, is NodeInfo) bool { return is.Shard != shard && was.withProgressOf(is) == is },
		fn: func(nodes []NodeInfo) {
			if mayWatchCopies(nodes, shard) {
				cancel(errOtherWatch)
			}
			fn(nodes)
		},
	}
	return v.keep(ctx)
}

func (c *conn) watchCopies(ctx context.Context, shard int, fn func([]NodeInfo)) error {
	var mu sync.Mutex // held while fn runs
	var own, directory, polled []NodeInfo
	view := func(folder string, into *[]NodeInfo) *nodesView {
		return &nodesView{c: c, folder: folder, fn: func(nodes []NodeInfo) {
			mu.Lock()
			defer mu.Unlock()
			if *into = nodes; own != nil && directory != nil && polled != nil && !slices.ContainsFunc(polled, lacksCopies) {
				fn(mergeNodes([][]NodeInfo{own, otherShards(directory, polled, shard)}))
			}
		}}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return view(c.folders.peersOf(shard), &own).keep(ctx) })
	g.Go(func() error { return view(c.folders.directory, &directory).keep(ctx) })
	g.Go(func() error {
		for originals := view(c.folders.nodes, &polled); ; {
			if _, err := originals.Sync(ctx); err != nil {
				return err
			}
			if slices.ContainsFunc(originals.told, lacksCopies) {
				return errOtherWatch
			}
			if err := backoff.Sleep(ctx, max(etcdwatch.DefaultAudit, time.Duration(len(originals.told))*pollPerNode)); err != nil {
				return err
			}
		}
	})
	return g.Wait()
}

// otherShards returns the directory's nodes outside a shard, each with the progress that was last read for its process.
func otherShards(directory, polled []NodeInfo, shard int) []NodeInfo {
	progress := make(map[string]*NodeInfo, len(polled))
	for i := range polled {
		progress[polled[i].ID] = &polled[i]
	}
	nodes := make([]NodeInfo, 0, len(directory))
	for _, n := range directory {
		if p := progress[n.ID]; p != nil && p.Started.Equal(n.Started) {
			n = n.withProgressOf(*p)
		}
		if n.Shard != shard {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
