package sim

import (
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// inMemory gives fn a node's data. Its changes bypass the log, as those of a bug or a hardware fault would.
func (n *Node) inMemory(fn func(*keyspace.Keyspace)) {
	field := reflect.ValueOf(n.last.node).Elem().FieldByName("engine")
	e := reflect.NewAt(field.Type().Elem(), field.UnsafePointer()).Interface().(interface {
		sync.Locker
		Keyspace() *keyspace.Keyspace
	})
	e.Lock()
	defer e.Unlock()
	fn(e.Keyspace())
}

// requestUntilMark requests a move from shard 0 to shard 1, and returns between the source's mark and its fence.
func (c *moveTest) requestUntilMark() (id string) {
	c.t.Helper()
	c.Fabric.Add(fabric.Rule{To: memetcd.Host, Delay: 100 * time.Millisecond})
	source, id := c.primary(0), c.request(0, 1, 0)
	for began, marked := time.Now(), false; !marked; time.Sleep(time.Millisecond) {
		source.inMemory(func(ks *keyspace.Keyspace) {
			moves := ks.Ownership().Moves()
			marked = len(moves) > 0 && moves[0].Comparison.Round != 0
		})
		if time.Since(began) > recoverWithin {
			c.t.Fatal("the source opens no comparison")
		}
	}
	return id
}

// The slot's keys are hidden when their shard is flushed, and the next move replays only that slot.
func TestFlushDuringAMoveIsNotUndoneByTheNextMove(t *testing.T) {
	for _, flush := range []string{"FLUSHALL", "FLUSHDB"} {
		t.Run(flush, func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
				each := func(shard int, call string) string {
					return c.on(shard, 0, "EVAL", "local n = 0 for i = 1, 3000 do n = n + redis.call("+call+") end return n", 1, "{b}")
				}
				each(0, "'HSET', '{b}' .. i, 'flushed', 1")
				c.run(1, 0, "SET {a}k v")
				id := c.request(0, 1, 100_000)
				c.awaitMove(id, "has copied keys", func(m *etcdfence.Move) bool { return m.Progress.Keys > 0 })
				c.run(1, 0, flush)
				c.run(0, 0, flush)
				if c.finish(id, etcdfence.MoveDone).Attempts == 1 {
					c.t.Fatal("the flush has not interrupted the copy")
				}
				each(1, "'HSET', '{b}' .. i, 'new', 1")
				c.finish(c.request(1, 0, 0), etcdfence.MoveDone)
				if fields := each(0, "'HLEN', '{b}' .. i"); fields != "3000" {
					c.t.Errorf("3000 hashes have %s fields", fields)
				}
			})
		})
	}
}

func TestCopyThatDiffersFromTheSourcesMemoryIsNotReleased(t *testing.T) {
	alter := func(ks *keyspace.Keyspace) { ks.DB(0).SetString([]byte("{b}n"), []byte("5")) }
	for reason, start := range map[string]func(c *moveTest) string{
		"values": func(c *moveTest) string {
			c.primary(0).inMemory(alter)
			c.run(0, 0, "INCR {b}n")
			return c.request(0, 1, 0)
		},
		"latest writes": func(c *moveTest) string {
			source := c.primary(0)
			id := c.requestUntilMark()
			source.inMemory(alter)
			c.ok(c.client(source.Addr, 0).Incr(c.ctx, "{b}n").Err())
			return id
		},
	} {
		t.Run(reason, func(t *testing.T) {
			metrics := prometheus.NewRegistry()
			export := func(cfg *node.Config) {
				if cfg.Shard == 0 {
					cfg.Metrics = metrics
				}
			}
			withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Configure: export}, func(c *moveTest) {
				c.run(0, 0, "SET {b}n 1")
				if m := c.finish(start(c), etcdfence.MoveAborted); !strings.Contains(m.Reason, reason) || m.Attempts != 1 {
					c.t.Errorf("aborted after %d attempts because %q", m.Attempts, m.Reason)
				}
				c.want(0, "GET {b}n", "6")
				c.want(1, fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", movingSlot), "0")
				families, err := metrics.Gather()
				c.ok(err)
				counters := map[string]float64{}
				for _, f := range families {
					counters[f.GetName()] = f.GetMetric()[0].GetCounter().GetValue()
				}
				if n := counters["redoubt_move_mismatches_total"]; n != 1 {
					c.t.Errorf("%v mismatches were counted", n)
				}
			})
		})
	}
}

func TestComparisonSurvivesWhatHappensAfterTheMark(t *testing.T) {
	reload := func(c *moveTest, n *Node) { c.ok(c.client(n.Addr, 0).Do(c.ctx, "DEBUG", "RELOAD").Err()) }
	for name, disturb := range map[string]func(c *moveTest, source, target *Node){
		"the source crashes":    func(_ *moveTest, source, _ *Node) { source.Kill() },
		"the target crashes":    func(_ *moveTest, _, target *Node) { target.Kill() },
		"the source hands over": func(_ *moveTest, source, _ *Node) { source.Stop() },
		"the target hands over": func(_ *moveTest, _, target *Node) { target.Stop() },
		"the source reloads":    func(c *moveTest, source, _ *Node) { reload(c, source) },
		"the target reloads":    func(c *moveTest, _, target *Node) { reload(c, target) },
		"every type is written": func(c *moveTest, source, _ *Node) {
			p := c.client(source.Addr, 0).Pipeline()
			for line := range strings.Lines(strings.TrimSpace(strings.ReplaceAll(everyType, " K", " {b}"))) {
				p.Do(c.ctx, anyWords(line)...)
			}
			p.MSet(c.ctx, "{b}m", 1, "{b}fill1", 2)
			p.Del(c.ctx, "{b}fill2", "{b}fill3")
			p.PExpire(c.ctx, "{b}fill4", time.Millisecond)
			_, err := p.Exec(c.ctx)
			c.ok(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
				c.fill(0, 10)
				source, target := c.primary(0), c.primary(1)
				a, id := c.startAppending("b", 20*time.Millisecond), c.requestUntilMark()
				disturb(c, source, target)
				if m := c.finish(id, etcdfence.MoveDone); m.Attempts != 1 {
					c.t.Errorf("the keys were copied %d times", m.Attempts)
				}
				a.check(1)
			})
		})
	}
}
