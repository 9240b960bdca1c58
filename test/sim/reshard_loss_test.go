package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// After the loss, etcd shows the new shard without slots, although it has the only copy of their keys.
func TestCancelKeepsAShardWhoseEtcdHasLostData(t *testing.T) {
	for _, fromBackup := range []bool{false, true} {
		t.Run(fmt.Sprint("backup=", fromBackup), func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 1, Nodes: 1, Etcds: []string{"second"}}, func(c *moveTest) {
				co := c.startGrowing()
				backup := map[bool]*memetcd.Server{false: memetcd.New(), true: c.Etcds["second"]}[fromBackup].Backup()
				c.moveHalf(co)
				c.killShards(1)
				rollBack(c.Etcds["second"], backup)
				c.cancelAndRecover(co, 1)
			})
		})
	}
}

// The backup shows the first shard with all slots and, until its lease expires, with a primary.
func TestCancelKeepsAShardWhenEtcdIsOutdatedForBothShards(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		co := c.startGrowing()
		c.setShardState(1, etcdfence.Joining)
		c.restartMembers()
		backup := c.World.Etcd.Backup()
		c.moveHalf(co)
		c.killShards(0, 1)
		rollBack(c.World.Etcd, backup)
		c.cancelAndRecover(co, 0, 1)
	})
}

// startGrowing claims a job that adds a second shard, and moves one of two keys there.
func (c *moveTest) startGrowing() *reshard.Coordinator {
	c.run(0, 0, "SET a v\nSET b v")
	c.NewShard(1, nil).StartAll()
	c.primary(1)
	co := reshard.Open(reshard.Config{Etcd: c.Admin.Etcd, Cluster: Cluster, Dialer: c.Admin.Network})
	job, err := co.Plan(c.ctx, reshard.Goal{Shards: 2})
	c.ok(err)
	c.ok(co.Start(c.ctx, job, 0))
	return co
}

// moveHalf completes the moves of that job, and leaves it unfinished.
func (c *moveTest) moveHalf(co *reshard.Coordinator) {
	c.reshardUntil(co, func(p reshard.Progress) bool { return p.Slots == slot.Count/2 })
	c.restartMembers()
	c.awaitSealed(0, 1)
}

// cancelAndRecover requires that cancelling that job waits for the recovery, and keeps both shards.
func (c *moveTest) cancelAndRecover(co *reshard.Coordinator, lost ...int) {
	c.ok(co.Cancel(c.ctx))
	began := time.Now()
	at := c.reshardUntil(co, func(reshard.Progress) bool { return time.Since(began) > time.Minute })
	if !strings.Contains(at.Waiting, "redoubt recover") {
		c.t.Errorf("it is waiting for %q", at.Waiting)
	}
	for _, n := range lost {
		c.NewShard(n, nil)
	}
	c.recoverCluster()
	c.ok(bounded(c.ctx, func(ctx context.Context) error {
		_, err := co.Finish(ctx, nil)
		return err
	}))
	if c.ownerOf("a", "v") == c.ownerOf("b", "v") {
		c.t.Error("one shard has both keys")
	}
}

// reshardUntil runs a job until its progress meets a condition. The job must not end before.
func (c *moveTest) reshardUntil(co *reshard.Coordinator, reached func(reshard.Progress) bool) reshard.Progress {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, 2*time.Minute)
	defer cancel()
	at, err := co.Finish(ctx, func(p reshard.Progress) {
		if reached(p) {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		c.t.Errorf("the job has ended, and has removed shards %v: %v", at.Removed, err)
	}
	return at
}
