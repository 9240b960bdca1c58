package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot"
)

// onShardOf returns the session for the shard of a node, given by its ID or address, if the cluster is
// sharded and --shard is not on the command line. Otherwise it returns s.
func (s *session) onShardOf(ctx context.Context, t *etcdfence.Topology, node string) (*session, error) {
	if t == nil || s.sources.from["shard"] == fromFlag {
		return s, nil
	}
	nodes, err := s.fence().Nodes(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return node == n.ID || node == n.Address || node == n.TLSAddress })
	if i < 0 {
		return nil, fmt.Errorf("the cluster has no node %q: %w; `redoubt status` lists its nodes, and --shard names a shard", node, errNotFound)
	}
	return s.on(nodes[i].Shard), nil
}

// failoverShard returns the session for the shard that a failover is meant for. A sharded cluster has no default.
func (s *session) failoverShard(ctx context.Context, to string) (*session, error) {
	t, err := s.fence().Topology(ctx)
	switch {
	case err != nil:
		return nil, err
	case to != "":
		return s.onShardOf(ctx, t, to)
	case t == nil || s.selection().Only:
		return s, nil
	case len(t.Members()) == 1:
		return s.on(t.Members()[0]), nil
	}
	return nil, fmt.Errorf("%w: choose one of the shards %v with --shard, or the new primary with --to", etcdfence.ErrSharded, t.Members())
}

// snapshotShard returns the session for the shard that `snapshot create` is meant for. whole is set if it is meant for all
// shards of a sharded cluster, because the command line names none. A node's configuration file does not count.
func (s *session) snapshotShard(ctx context.Context, fromNode string, o snapshot.CreateOptions) (on *session, whole bool, err error) {
	t, err := s.fence().Topology(ctx)
	switch {
	case err != nil || t == nil:
		return s, false, err
	case fromNode != "":
		on, err = s.onShardOf(ctx, t, fromNode)
		return on, false, err
	case o.UpTo != 0:
		return nil, false, fmt.Errorf("%w, and each shard numbers its own entries: use --at in place of --at-seq", etcdfence.ErrSharded)
	case s.sources.from["shard"] != fromFlag:
		return s.on(t.Members()[0]), true, nil
	case !o.At.IsZero():
		return nil, false, fmt.Errorf("%w, and --at takes a snapshot of all its shards: remove --shard", etcdfence.ErrSharded)
	}
	return s, false, nil
}

// allLogs are the logs of all shards of a sharded cluster.
func (s *session) allLogs() snapshot.Cluster {
	return snapshot.Cluster{Cut: s.fence().Cut, Head: func(shard int) snapshot.Head { return s.on(shard).fence() }}
}

// snapshotSource is the shard as the source of a snapshot, with the slots that it has until its log says otherwise.
func (s *session) snapshotSource(ctx context.Context) (snapshot.Source, error) {
	src := snapshot.Source{Shard: s.shard, Slots: allSlots, Head: s.fence()}
	t, err := s.fence().Topology(ctx)
	if t != nil {
		var initial slot.Set
		if entry := t.Shard(s.shard); entry != nil {
			initial = entry.Initial
		}
		src.Slots = initial.String()
	}
	return src, err
}

// heads are the logs of the session's shard and of all shards of a sharded cluster, including removed ones that etcd still has.
func (s *session) heads(ctx context.Context) (map[int]snapshot.Head, error) {
	heads := map[int]snapshot.Head{s.shard: s.fence()}
	t, err := s.fence().Topology(ctx)
	if t == nil {
		return heads, err
	}
	for _, entry := range t.Shards {
		head := s.on(entry.Number).fence()
		if entry.State == etcdfence.Removed {
			state, err := head.State(ctx)
			if err != nil {
				return nil, err
			}
			if !state.Initialized {
				continue
			}
		}
		heads[entry.Number] = head
	}
	return heads, nil
}
