package importer

import (
	"context"
	"encoding/json"
	"fmt"
	"net"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// Cluster is a target whose shards are found through etcd.
type Cluster struct {
	Fence *etcdfence.Cluster
	// Standalone is the shard to use if the cluster is not sharded.
	Standalone int
	// Dial connects to a shard's current primary, as a client that needs no login.
	Dial func(ctx context.Context, shard int) (net.Conn, error)
}

func (c *Cluster) server(shard int) Server {
	return Server{Dial: func(ctx context.Context) (net.Conn, error) { return c.Dial(ctx, shard) }}
}

// Reach connects to the primary of every shard that has slots, and changes nothing.
func (c *Cluster) Reach(ctx context.Context) error {
	t, err := c.locate(ctx)
	if err != nil {
		return err
	}
	return t.each(func(_ int, s *targetShard) error {
		conn, err := s.dial(ctx)
		if err == nil {
			conn.Close()
		}
		return err
	})
}

func (c *Cluster) locate(ctx context.Context) (*target, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	topology, err := c.Fence.Topology(ctx)
	if err != nil {
		return nil, err
	}
	if topology == nil {
		return singleShard(c.server(c.Standalone))
	}
	published, err := c.Fence.Slots(ctx)
	if err != nil {
		return nil, err
	}
	owners := topology.InitialMap()
	owners.Merge(published.Map())
	var shards []*targetShard
	for _, n := range topology.Members() {
		if slots := owners.Owned(n); !slots.Empty() {
			shards = append(shards, &targetShard{name: fmt.Sprint("shard ", n), slots: slots, dial: c.server(n).connect})
		}
	}
	return newTarget(shards)
}

// checkNoResharding keeps an import from beginning between two moves, where it would make the resharding fail.
// The nodes exclude the moves themselves. c may be nil.
func (c *Cluster) checkNoResharding(ctx context.Context) error {
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	text, revision, err := c.Fence.Reshard(ctx)
	if err != nil || revision == 0 {
		return err
	}
	var job reshard.Job
	if err := json.Unmarshal(text, &job); err != nil {
		return fmt.Errorf("the resharding job in etcd: %w", err)
	}
	if job.Unfinished() {
		return ErrResharding
	}
	return nil
}
