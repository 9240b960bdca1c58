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

// snapshotShard returns the session for the shard that `snapshot create` is meant for. In a sharded cluster the result is
// no backup of the cluster, so the command line must ask for one shard. A node's configuration file does not count.
func (s *session) snapshotShard(ctx context.Context, fromNode string, past bool) (*session, error) {
	t, err := s.fence().Topology(ctx)
	switch {
	case err != nil || t == nil:
		return s, err
	case past:
		return nil, s.fence().RefuseSharded(ctx, "redoubt snapshot create --at")
	case fromNode != "":
		return s.onShardOf(ctx, t, fromNode)
	case s.sources.from["shard"] == fromFlag:
		return s, nil
	}
	return nil, fmt.Errorf("%w.\nIts nodes snapshot each shard automatically. To snapshot one shard now, add --shard",
		s.fence().RefuseSharded(ctx, "redoubt snapshot create"))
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

// heads are the logs of the session's shard and of all shards of a sharded cluster.
func (s *session) heads(ctx context.Context) (map[int]snapshot.Head, error) {
	heads := map[int]snapshot.Head{s.shard: s.fence()}
	t, err := s.fence().Topology(ctx)
	if t != nil {
		for _, shard := range t.Members() {
			heads[shard] = s.on(shard).fence()
		}
	}
	return heads, err
}
