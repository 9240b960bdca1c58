package sim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestShardedSimulationOnThreeEtcds(t *testing.T) {
	testenv.Exhaustive(t)
	onThree := func(seed uint64) plan {
		p := newShardedPlan(seed)
		p.etcds = []string{"b", "c"}
		return p
	}
	simulateRounds(t, 1, onThree, func(t *testing.T, r *result) {
		if r.moves < 8 || r.failovers < 4 {
			t.Errorf("too little has happened: %d moves, %d failovers", r.moves, r.failovers)
		}
	})
}

func TestLosingAnEtcdStopsOnlyItsShards(t *testing.T) {
	for lost, name := range []string{etcdset.Main, "b"} {
		t.Run(name, func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 3, Nodes: 3, Etcds: []string{"b", "c"}}, func(c *moveTest) {
				other := 1 - lost
				c.run(lost, 0, "SET "+keyOfShard[lost]+" kept")
				stopped, a := c.primary(lost), c.startAppending(keyOfShard[2], 100*time.Millisecond)
				time.Sleep(time.Second)
				c.Shards[lost].etcd().LoseQuorum()
				time.Sleep(30 * time.Second)
				if stopped.Is(node.RolePrimary) {
					c.t.Error("a primary serves without its etcd")
				}

				// A crash, and then a planned failover. The third shard learns of each new primary.
				for i, end := range []func(*Node){func(n *Node) { n.Kill() }, func(n *Node) { n.Stop() }} {
					c.want(other, "INCR "+keyOfShard[other], fmt.Sprint(i+1))
					end(c.primary(other))
					next := c.primary(other)
					time.Sleep(time.Second)
					c.want(2, "GET "+keyOfShard[other], fmt.Sprint("error MOVED ", slot.Of([]byte(keyOfShard[other])), " ", next.Addr))
				}
				if c.Shards[other].StartAll(); name != etcdset.Main { // a node reads the topology and the users from main
					c.ok(c.Shards[other].AwaitHealthy(c.ctx))
					c.primary(other).Stop()
				}
				c.want(other, "INCR "+keyOfShard[other], "3")
				if a.check(2); len(a.failed) > 0 || a.longest > 100*time.Millisecond {
					c.t.Errorf("the third shard's longest write took %v, and these failed: %v", a.longest, a.failed)
				}

				c.Shards[lost].etcd().Start()
				c.Shards[other].StartAll()
				c.wantEqualReplicas()
				c.want(lost, "GET "+keyOfShard[lost], "kept")
			})
		})
	}
}

func TestSnapshotsAcrossEtcdsOutliveARetiredOne(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"b"}}, func(c *moveTest) {
		b, err := etcdset.Client(c.ctx, c.Admin.Etcd, "b")
		for i := 0; err == nil && i < 3000; i++ { // so that the shard's next epoch is beyond main's revision
			_, err = b.Put(c.ctx, "k", "")
		}
		c.ok(err)
		c.primary(1).Stop()
		c.Shards[1].StartAll()
		c.ok(c.AwaitHealthy(c.ctx))
		remove := func(ctx context.Context) error { return etcdfence.RemoveEtcd(ctx, c.Admin.Etcd, "b") }
		wantRefusal := func(text string) { shardedTest{c.Sharded, c.t}.wantRefusal(remove(c.ctx), text) }
		wantRefusal("shard 1 of sim, which is part")

		chain, cuts := c.startChain(2*time.Millisecond), map[time.Time]*etcdfence.Cut{}
		time.Sleep(200 * time.Millisecond)
		c.ok(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: "all", Slots: slot.SetOf(slot.Split(2)[1]), Source: 1, Target: 0}))
		for range 12 {
			at := time.Now()
			cuts[at], err = c.Etcd.Cut(c.ctx)
			c.ok(err)
			time.Sleep(20 * time.Millisecond)
		}
		chain.stop()
		c.finish("all", etcdfence.MoveDone)
		c.ok(shardedTest{c.Sharded, c.t}.setState(1, etcdfence.Removed))
		wantRefusal("s1n1 is still running")
		c.ok(await(c.ctx, "the etcd is removed", remove))
		c.Etcds["b"].Stop()
		if err := remove(c.ctx); !errors.Is(err, etcdset.ErrNotFound) {
			c.t.Error(err)
		}

		layouts := map[string]bool{}
		for at, cut := range cuts {
			layouts[c.checkCut(chain, cut, at)] = true
			c.checkCut(chain, nil, at)
		}
		if len(layouts) != 2 {
			c.t.Errorf("the cuts do not span the move: %v", layouts)
		}
		_, err = c.repo().Create(c.ctx, snapshot.CreateOptions{Name: "removed", Shards: []snapshot.Source{{Shard: 1, Head: c.Shards[1].Fence}}})
		c.ok(err)
		c.want(0, "DBSIZE", fmt.Sprint(len(chain.acked)))
	})
}
