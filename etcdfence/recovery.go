package etcdfence

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// RestoreTopology replaces the topology was, which is nil if it is lost, with the shards that a recovery has found.
// It deletes the resharding job and the requested moves, which were planned for other shards.
// Error: ErrGuard if the topology is no longer was.
func (c *Cluster) RestoreTopology(ctx context.Context, was *Topology, shards []ShardEntry) error {
	next := &Topology{ID: newTopologyID(), Shards: shards}
	unchanged, err := clientv3.Compare(clientv3.CreateRevision(c.folders.topology), "=", 0), next.check()
	if was != nil {
		next.ID = was.ID
		unchanged, err = clientv3.Compare(clientv3.Value(c.folders.topology), "=", mustJSON(was)), was.checkSuccessor(next)
	}
	if err != nil {
		return fmt.Errorf("restore the topology: %w", err)
	}
	_, err = c.guarded(ctx, "restore the topology", []clientv3.Cmp{unchanged},
		clientv3.OpPut(c.folders.topology, mustJSON(next)), clientv3.OpDelete(c.reshardKey()), clientv3.OpDelete(c.moveKey(""), clientv3.WithPrefix()))
	if errors.Is(err, ErrGuard) {
		if now, _ := c.Topology(ctx); mustJSON(now) == mustJSON(next) {
			return nil // an earlier attempt has succeeded
		}
	}
	return err
}

// PublishRemoved publishes the last state of a removed shard, which has no primary to do so. Error: ErrGuard if it has one.
func (s *Shard) PublishRemoved(ctx context.Context, st *migration.State) error {
	noPrimary := clientv3.Compare(clientv3.CreateRevision(s.k.leader), "=", 0)
	_, err := s.guarded(ctx, "publish slots", []clientv3.Cmp{noPrimary}, clientv3.OpPut(s.slotsFolder()+fmt.Sprintf("%04d", s.id), string(st.Encode())))
	return err
}
