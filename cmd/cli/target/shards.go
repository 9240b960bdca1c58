package target

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot"
)

// onShardOf returns the session for the shard of a node, given by its ID or address, if the cluster is
// sharded and --shard is not on the command line. Otherwise it returns s.
func (s *Session) onShardOf(ctx context.Context, t *etcdfence.Topology, node string) (*Session, error) {
	if t == nil || s.Select(AllUnlessFlag).Only {
		return s, nil
	}
	nodes, err := s.Fence().Nodes(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return node == n.ID || node == n.Address || node == n.TLSAddress })
	if i < 0 {
		return nil, fmt.Errorf("the cluster has no node %q: %w; `redoubt status` lists its nodes, and --shard names a shard", node, admin.ErrNotFound)
	}
	return s.On(nodes[i].Shard), nil
}

// FailoverShard returns the session for the shard that a failover is meant for. A sharded cluster has no default.
func (s *Session) FailoverShard(ctx context.Context, to string) (*Session, error) {
	t, err := s.Fence().Topology(ctx)
	switch {
	case err != nil:
		return nil, err
	case to != "":
		return s.onShardOf(ctx, t, to)
	case t == nil || s.Select(AllUnlessSet).Only:
		return s, nil
	case len(t.Members()) == 1:
		return s.On(t.Members()[0]), nil
	}
	return nil, ChooseShard(t.Members())
}

// ChooseShard is the error of a failover that names none of several shards.
func ChooseShard(shards []int) error {
	return fmt.Errorf("%w: choose one of the shards %v with --shard, or the new primary with --to", etcdfence.ErrSharded, shards)
}

// SnapshotShard returns the session for the shard that `snapshot create` is meant for. whole is set if it is meant for all
// shards of a sharded cluster, because the command line names none. A node's configuration file does not count.
func (s *Session) SnapshotShard(ctx context.Context, fromNode string, o snapshot.CreateOptions) (on *Session, whole bool, err error) {
	t, err := s.Fence().Topology(ctx)
	switch {
	case err != nil || t == nil:
		return s, false, err
	case fromNode != "":
		on, err = s.onShardOf(ctx, t, fromNode)
		return on, false, err
	case o.UpTo != 0:
		return nil, false, fmt.Errorf("%w, and each shard numbers its own entries: use --at in place of --at-seq", etcdfence.ErrSharded)
	case !s.Select(AllUnlessFlag).Only:
		return s.On(t.Members()[0]), true, nil
	case !o.At.IsZero():
		return nil, false, fmt.Errorf("%w, and --at takes a snapshot of all its shards: remove --shard", etcdfence.ErrSharded)
	}
	return s, false, nil
}

// SnapshotSource is the shard as the source of a snapshot, with the slots that it has until its log says otherwise.
func (s *Session) SnapshotSource(ctx context.Context) (snapshot.Source, error) {
	src := snapshot.Source{Shard: s.Shard, Slots: AllSlots, Head: s.Fence()}
	t, err := s.Fence().Topology(ctx)
	if t != nil {
		var initial slot.Set
		if entry := t.Shard(s.Shard); entry != nil {
			initial = entry.Initial
		}
		src.Slots = initial.String()
	}
	return src, err
}

// Heads are the logs of the session's shard and of all shards of a sharded cluster, including removed ones that etcd still has.
func (s *Session) Heads(ctx context.Context) (map[int]snapshot.Head, error) {
	heads := map[int]snapshot.Head{s.Shard: s.Fence()}
	t, err := s.Fence().Topology(ctx)
	if t == nil {
		return heads, err
	}
	for _, entry := range t.Shards {
		head := s.On(entry.Number).Fence()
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

// AllSlots is what the shard of a cluster of one owns.
const AllSlots = "0-16383"
