package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

func (c *moveTest) changeSource() *changes.Source {
	return changes.NewSource(clusterlog.Open(c.Admin.Etcd, c.Admin.Store, nil, Cluster, nil), 0)
}

func (c *moveTest) reshardTo(shards int) {
	c.t.Helper()
	c.ok(bounded(c.ctx, func(ctx context.Context) error {
		cfg := reshard.Config{Etcd: c.Admin.Etcd, Cluster: Cluster, Dialer: c.Admin.Network}
		_, err := reshard.Run(ctx, cfg, reshard.Goal{Shards: shards}, 0, nil)
		return err
	}))
}

func (c *moveTest) wantHistory(key string, want ...string) {
	c.t.Helper()
	var got []string
	var last changes.Position
	_, err := c.changeSource().History(c.ctx, changes.HistoryOptions{Key: []byte(key)}, func(change *changes.Change) error {
		if change.Position.Compare(last) <= 0 {
			c.t.Errorf("position %v follows %v", change.Position, last)
		}
		last = change.Position
		got = append(got, fmt.Sprint(*change.Shard, " ", strings.Trim(fmt.Sprintf("%s", change.Effects[0].Command), "[]")))
		return nil
	})
	if c.ok(err); !slices.Equal(got, want) {
		c.t.Fatalf("the history of %s is %q, want %q", key, got, want)
	}
}

func TestHistoryFollowsAKeyAcrossShards(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		move := func(source, target int) {
			time.Sleep(3 * time.Second) // virtual; the move begins in a segment that does not have the key
			c.finish(c.request(source, target, 0), etcdfence.MoveDone)
			time.Sleep(3 * time.Second)
		}
		c.run(0, 0, "SET b 1\nSET c 1")
		c.run(1, 0, "FLUSHALL")
		move(0, 1)
		c.wantHistory("b", "0 SET b 1")
		c.run(1, 0, "DEL b")
		c.run(0, 0, "FLUSHALL")
		move(1, 0)
		c.run(0, 0, "SET b 2")
		move(0, 1)
		c.run(1, 0, "SET b 3\nFLUSHALL\nSET b 4")
		c.reshardTo(1) // removes shard 0, which has fewer slots
		c.run(1, 0, "SET c 2")
		c.Shards[0].Nodes[0].Kill()
		c.wantHistory("b", "0 SET b 1", "1 DEL b", "0 SET b 2", "1 SET b 3", "1 FLUSHALL", "1 SET b 4")
		c.wantHistory("c", "0 SET c 1", "0 FLUSHALL", "1 SET c 2")
	})
}
