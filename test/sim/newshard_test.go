package sim

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

func TestNewShardJoinsAfterItsFirstPrimaryHasCrashed(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		s := c.NewShard(2, nil)
		heal := c.Fabric.Add(fabric.Rule{From: s.Nodes[0].ID, To: memetcd.Host, Delay: 150 * time.Millisecond})
		s.StartAll()
		c.ok(await(c.ctx, "the first epoch is open", func(ctx context.Context) error {
			st, err := s.Fence.State(ctx)
			if err == nil && st.Tail == 0 {
				err = errors.New("the log is empty")
			}
			return err
		}))
		s.Nodes[0].Kill()
		heal()
		s.StartAll()
		c.ok(s.AwaitHealthy(c.ctx))
		c.ok(bounded(c.ctx, func(ctx context.Context) error {
			cfg := reshard.Config{Etcd: c.Admin.Etcd, Cluster: Cluster, Dialer: c.Admin.Network}
			_, err := reshard.Run(ctx, cfg, reshard.Goal{Shards: 3}, 0, nil)
			return err
		}))
		c.want(2, "DBSIZE", "0")
	})
}
