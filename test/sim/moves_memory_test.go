package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// limitMemory sets a primary's maxmemory to a percentage of what it uses.
func (c *moveTest) limitMemory(shard int, percent int64, policy string) {
	c.t.Helper()
	var used int64
	c.primary(shard).inMemory(func(ks *keyspace.Keyspace) { used = ks.MemoryUsed() })
	c.run(shard, 0, fmt.Sprintf("CONFIG SET maxmemory-policy %s maxmemory %d", policy, used*percent/100))
}

// fillIndexed gives each of two shards 2,000 hashes, whose index is many times as large as they are.
func (c *moveTest) fillIndexed() {
	c.t.Helper()
	c.run(0, 0, "FT.CREATE texts SCHEMA t TEXT")
	const script = `for i = 1, 2000 do
		local words = {}
		for j = 1, 12 do words[j] = ARGV[1] .. i .. 'x' .. j end
		redis.call('HSET', KEYS[1] .. i, 't', table.concat(words, ' '))
	end`
	for shard, tag := range []string{"b", "a"} {
		if reply := c.on(shard, 0, "EVAL", script, 1, "{"+tag+"}", tag); reply != "<nil>" {
			c.t.Fatal(reply)
		}
	}
	c.want(0, "FT.SEARCH texts * LIMIT 0 0", "[4000]")
}

func (c *moveTest) wantNoRoom(id string) {
	c.t.Helper()
	if m := c.finish(id, etcdfence.MoveAborted); !strings.Contains(m.Reason, "maxmemory") {
		c.t.Errorf("aborted because %q", m.Reason)
	}
}

func TestPlanCountsIndexMemory(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.fillIndexed()
		co := reshard.Open(reshard.Config{Etcd: c.Admin.Etcd, Cluster: Cluster, Dialer: c.Admin.Network})
		for percent, want := range map[int64]error{190: reshard.ErrRefused, 210: nil} {
			c.limitMemory(0, percent, "allkeys-lru")
			time.Sleep(etcdfence.DefaultNodeTTL) // the node registers its limit
			if _, err := co.Plan(c.ctx, reshard.Goal{Shards: 1}); !errors.Is(err, want) {
				c.t.Errorf("with a maxmemory of %d %% of one shard: %v", percent, err)
			}
		}
	})
}

func TestIncomingMoveEvictsNothingAndRefusesNoWrite(t *testing.T) {
	grow := func(c *moveTest, target *Node) { // by less than is free without the move
		for i := range 12 {
			c.ok(c.client(target.Addr, 0).SetRange(c.ctx, fmt.Sprint("{a}new", i), 20_000, "x").Err())
		}
	}
	prepare := func(c *moveTest, policy string) (source, target *Node) {
		c.fill(0, 1000)
		c.on(1, 0, "SET", "{a}old", strings.Repeat("x", 1000_000))
		c.limitMemory(1, 225, policy)
		return c.primary(0), c.primary(1)
	}
	for name, test := range map[string]func(c *moveTest, policy string){
		"its index does not fit": func(c *moveTest, policy string) {
			c.fillIndexed()
			c.limitMemory(1, 125, policy)
			a, id := c.startAppending("a", time.Millisecond), c.request(0, 1, 0)
			c.awaitMove(id, "has ended", (*etcdfence.Move).Finished)
			if a.check(1); len(a.failed) > 0 {
				c.t.Errorf("a write has failed: %v", a.failed[0])
			}
			c.wantNoRoom(id)
			c.want(0, "FT.SEARCH texts * LIMIT 0 0", "[4000]")
		},
		"clients need the room": func(c *moveTest, policy string) {
			source, target := prepare(c, policy)
			caughtUp, id := c.when(1, migration.CaughtUp), c.request(0, 1, 0)
			c.wait(caughtUp)
			release, dropped := c.holdBack(source), c.when(1, migration.Dropped)
			grow(c, target)
			c.wait(dropped)
			release()
			c.wantNoRoom(id)
			c.want(1, "DBSIZE", "13")
		},
		"the target cannot give up any more": func(c *moveTest, policy string) {
			source, target := prepare(c, policy)
			ready, id := c.when(1, migration.Ready), c.request(0, 1, 0)
			c.wait(ready)
			source.Kill()
			grow(c, target)
			source.Start()
			c.wantNoRoom(id)
			c.want(1, "DBSIZE", "13")
		},
	} {
		for _, policy := range []string{"allkeys-lru", "noeviction"} {
			t.Run(name+"/"+policy, func(t *testing.T) {
				withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) { test(c, policy) })
			})
		}
	}
}
