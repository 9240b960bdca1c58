package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// scanElements is too many to be returned in one reply after a restart.
const scanElements = 11_000

// openScan is a scan that a test continues on any node. It counts the names that begin with "{b}e".
type openScan struct {
	c        *moveTest
	command  []any // up to the cursor
	cursor   string
	seen     map[string]bool
	returned int
}

// openScans fills the slot of {b}, and begins a scan of each kind.
func (c *moveTest) openScans() (scans []*openScan) {
	const fill = `for i = 1, ARGV[1] do local e = '{b}e' .. i
		redis.call('SET', e, 1) redis.call('SADD', '{b}s', e) redis.call('HSET', '{b}h', e, 1) redis.call('ZADD', '{b}z', i, e) end`
	c.on(0, 0, "EVAL", fill, 1, "{b}", scanElements)
	for _, command := range [][]any{
		{"SCAN"}, {"SSCAN", "{b}s"}, {"HSCAN", "{b}h"}, {"ZSCAN", "{b}z"},
		{"EVAL_RO", `return redis.call('SCAN', tonumber(ARGV[1]), unpack(ARGV, 2))`, 0},
		{"EVAL_RO", `return redis.call('SSCAN', KEYS[1], tostring(tonumber(ARGV[1])), unpack(ARGV, 2))`, 1, "{b}s"},
	} {
		scans = append(scans, &openScan{c: c, command: command, cursor: "0", seen: map[string]bool{}})
	}
	stepScans(scans, c.primary(0))
	return scans
}

func (s *openScan) step(n *Node) {
	c := s.c
	c.t.Helper()
	client := redis.NewClient(&redis.Options{Addr: n.Addr, Dialer: c.Admin.Network.DialContext, Protocol: 2, DisableIdentity: true, PoolSize: 1})
	defer client.Close()
	c.ok(client.ReadOnly(c.ctx).Err())
	reply, err := client.Do(c.ctx, slices.Concat(s.command, []any{s.cursor, "COUNT", 1000})...).Slice()
	c.ok(err)
	s.cursor = fmt.Sprint(reply[0])
	for _, e := range reply[1].([]any) {
		if name := e.(string); strings.HasPrefix(name, "{b}e") {
			s.seen[name] = true
			s.returned++
		}
	}
}

func stepScans(scans []*openScan, n *Node) {
	for _, s := range scans {
		if s.step(n); s.cursor == "0" {
			s.c.t.Fatalf("%v has ended too early", s.command)
		}
	}
}

// finishScans continues on each of the nodes in turn.
func finishScans(scans []*openScan, nodes []*Node, maxRepeated int) {
	for _, s := range scans {
		for i := 0; i < 40 && s.cursor != "0"; i++ {
			s.step(nodes[i%len(nodes)])
		}
		if s.cursor != "0" || len(s.seen) != scanElements || s.returned > scanElements+maxRepeated {
			s.c.t.Errorf("%v is at cursor %s, and has returned %d elements, %d of %d distinct ones", s.command, s.cursor, s.returned, len(s.seen), scanElements)
		}
	}
}

func TestScansContinueOnEveryNode(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 3, Etcds: []string{"second"}}, func(c *moveTest) {
		scans, source := c.openScans(), c.Shards[0]

		_, epoch, err := source.AwaitPrimary(c.ctx, 0)
		c.ok(err)
		c.ok(source.Fence.RequestHandover(c.ctx, etcdfence.Handover{}))
		successor, epoch, err := source.AwaitPrimary(c.ctx, epoch)
		c.ok(err)
		stepScans(scans, successor)

		c.saveShard(0)
		successor.Kill()
		survivor, _, err := source.AwaitPrimary(c.ctx, epoch)
		c.ok(err)
		stepScans(scans, survivor)

		successor.Start()
		c.ok(c.AwaitHealthy(c.ctx))
		stepScans(scans, successor)

		c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
		c.ok(c.AwaitHealthy(c.ctx))
		finishScans(scans, c.Shards[1].Nodes, 100)
	})
}

// A cluster client's scan is inside a slot when that moves to a shard, and again when it moves back.
func TestClusterScanFollowsSlots(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		client, missing := c.Client(), map[any]bool{}
		defer client.Close()
		fill := client.Pipeline()
		for i := range 1500 {
			for _, key := range []string{fmt.Sprint("{b}", i), fmt.Sprint("spread", i)} {
				missing[key] = true
				fill.Set(c.ctx, key, 1, 0)
			}
		}
		_, err := fill.Exec(c.ctx)
		c.ok(err)
		cursor, inSlot, returned := "0", 0, 0
		for step := 0; step == 0 || cursor != "0" && step < 100; step++ {
			reply, err := client.Do(c.ctx, "CLUSTERSCAN", cursor, "COUNT", 100).Slice()
			c.ok(err)
			for _, key := range reply[1].([]any) {
				delete(missing, key)
				returned++
			}
			if cursor = reply[0].(string); slot.Of([]byte(cursor)) != movingSlot {
				continue
			}
			switch inSlot++; inSlot {
			case 3:
				c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
			case 6:
				c.ok(c.Shards[1].Fence.RequestHandover(c.ctx, etcdfence.Handover{}))
			case 9:
				c.finish(c.request(1, 0, 0), etcdfence.MoveDone)
			}
		}
		if cursor != "0" || len(missing) > 0 || returned > 3100 || inSlot < 9 {
			c.t.Errorf("cursor %s after %d steps in the moving slot: %d keys returned, %d missed", cursor, inSlot, returned, len(missing))
		}
	})
}

// The hash seed is lost with etcd. With a probability of 1 in 8,192, the new one has the same tag, so the test sets both.
func TestScansRestartAfterEtcdIsLost(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		setSeed := func(key, secret string) {
			_, err := c.Admin.Etcd.Put(c.ctx, "/redoubt/"+Cluster+"/"+key, secret)
			c.ok(err)
		}
		setSeed("shards/0000/hash-seed", "before")
		c.killShards(0)
		c.restartMembers()
		scans := c.openScans()
		c.awaitSealed(0, 1)
		c.killShards(0, 1)
		wipe(c.World.Etcd)
		setSeed("hash-seed", "after")
		c.recoverCluster()
		finishScans(scans, c.Shards[0].Nodes, 1100)
	})
}
