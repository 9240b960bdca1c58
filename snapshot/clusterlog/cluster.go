// Package clusterlog reads a cluster's history: its shards, their logs and their snapshots.
//
// A standalone cluster is a cluster of one shard that owns all slots, so callers need one code path for both kinds.
// A removed shard stays part of the history, even when its etcd is gone.
//
//   - [Cluster.Layout] lists the shards.
//   - [Cluster.Locate] finds a moment in their logs, and [Cluster.Reach] the oldest moment that can be restored.
//   - [Shard.Load] rebuilds a shard's data at an entry, and [Shard.LoadKeys] and [Shard.Select] some of its keys.
//
// The searches and the fallback between snapshots are implemented in package snapshot, whose public API needs them too.
//
// The caller supplies open clients and keeps ownership of them. Nothing here asks a node, changes a log or a
// snapshot, or leaves a goroutine running. Readers do not hold back log clean-up.
package clusterlog

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// Cluster is the handle of one cluster. It is safe for concurrent use. Open sets its fields, which must not be changed.
type Cluster struct {
	Name   string
	Etcd   *clientv3.Client
	Store  *s3segments.Store
	Keys   *keyring.Keys
	Logger *slog.Logger
	Fence  *etcdfence.Cluster
	// Snapshots does not check which etcd owns the objects, so it must not be used to publish.
	Snapshots *snapshot.Repo
}

// Open does no I/O. store may be nil for tasks that use only etcd. Without keys, encrypted data is refused.
// log may be nil.
func Open(etcd *clientv3.Client, store *s3segments.Store, keys *keyring.Keys, name string, log *slog.Logger) *Cluster {
	keys, log = cmp.Or(keys, keyring.New(nil, store, name)), cmp.Or(log, slog.New(slog.DiscardHandler))
	return &Cluster{
		Name: name, Etcd: etcd, Store: store, Keys: keys, Logger: log,
		Fence:     etcdfence.OpenCluster(etcd, name, etcdfence.Options{Logger: log}),
		Snapshots: snapshot.Open(store, name, snapshot.Options{Logger: log, Keys: keys}),
	}
}

// Logs returns the logs of all shards in the form that package snapshot takes.
func (c *Cluster) Logs() snapshot.Cluster {
	return snapshot.Cluster{Cut: c.Fence.Cut, Head: c.Heads(0)}
}

// Heads opens the shards in etcd. Unless timeout is 0, it bounds each read of a shard's state, so that one
// unavailable etcd does not stall a periodic task.
func (c *Cluster) Heads(timeout time.Duration) func(shard int) snapshot.Head {
	return func(shard int) snapshot.Head {
		if timeout == 0 {
			return c.Shard(shard).Fence
		}
		return boundedHead{c.Shard(shard).Fence, timeout}
	}
}

type boundedHead struct {
	*etcdfence.Shard
	timeout time.Duration
}

func (h boundedHead) State(ctx context.Context) (etcdfence.State, error) {
	ctx, cancel := context.WithTimeout(ctx, h.timeout)
	defer cancel()
	return h.Shard.State(ctx)
}

// Shard is the history of one shard. It is safe for concurrent use.
type Shard struct {
	Number    int
	Fence     *etcdfence.Shard
	Log       *logread.Log // decrypts its entries
	Snapshots *snapshot.Repo
}

// Shard opens a shard whose log ends in etcd. It does no I/O. Each result looks up the shard's etcd at its first request.
func (c *Cluster) Shard(number int) Shard {
	segments, o := s3segments.NewShard(c.Store, number), etcdfence.Options{Logger: c.Logger}
	if c.Store != nil {
		o.Spill = segments
	}
	fence := etcdfence.Open(c.Etcd, c.Name, number, o)
	return Shard{number, fence, &logread.Log{Segments: segments, Head: fence, Keys: c.Keys.Shard(number), Logger: c.Logger}, c.Snapshots}
}

// PastShard opens a shard that may have been removed. If etcd does not have it, its log ends in object storage.
func (c *Cluster) PastShard(ctx context.Context, number int) (s Shard, err error) {
	s = c.Shard(number)
	s.Log.Head, err = c.Snapshots.PastHead(ctx, number, s.Fence)
	return s, err
}

// ShardOf opens a shard of the Layout. It does I/O only for a removed one.
func (c *Cluster) ShardOf(ctx context.Context, entry *etcdfence.ShardEntry) (Shard, error) {
	if entry.State == etcdfence.Removed {
		return c.PastShard(ctx, entry.Number)
	}
	return c.Shard(entry.Number), nil
}

// StoredLog is Log without decryption, so it needs no key.
func (s Shard) StoredLog() *logread.Log {
	stored := *s.Log
	stored.Keys = nil
	return &stored
}

// Source returns the shard in the form that package snapshot takes.
func (s Shard) Source() snapshot.Source { return snapshot.Source{Shard: s.Number, Head: s.Log.Head} }

func (s Shard) reader() snapshot.Reader {
	return snapshot.Reader{Repo: s.Snapshots, Source: s.Source()}
}
