package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestEvictionEqualsRedis: which keys may go, what clients are told when none may, and what CONFIG says
// of the policy, as a real redis-server has it.
func TestEvictionEqualsRedis(t *testing.T) {
	t.Parallel()
	redis, n := testenv.StartRedis(t), startNode(t, nil)
	after := func(addr, policy string) (all []string) {
		c, listener := commandtest.Talk(t, addr), commandtest.Talk(t, addr)
		ask := func(line string) { all = append(all, line+": "+c.Get(line)) }
		ask("CONFIG SET maxmemory-policy " + policy)
		ask("CONFIG GET maxmemory-policy")
		ask("CONFIG SET maxmemory-eviction-tenacity 100") // or how far either gets before a command is up to the clock
		ask("CONFIG SET notify-keyspace-events Ee")
		ask("FLUSHALL")
		for i := range 20 {
			ask(fmt.Sprintf("SELECT %d", i%3))
			ask(fmt.Sprintf("SET kept%d v", i))
			ask(fmt.Sprintf("SET volatile%d v EX 1000", i))
		}
		listener.Get("PSUBSCRIBE __keyevent*")
		ask("CONFIG SET maxmemory 1")
		ask("SET new v")
		ask("MULTI")
		ask("SET new v")
		ask("EXEC")
		ask("DEL nosuch")
		if strings.HasSuffix(policy, "lfu") { // the other one tells a time
			ask("OBJECT IDLETIME kept1")
		} else {
			ask("OBJECT FREQ kept1")
		}
		ask("CONFIG SET maxmemory 0")
		for db := range 3 {
			ask(fmt.Sprintf("SELECT %d", db))
			keys := c.Bulks("KEYS *")
			slices.Sort(keys)
			all = append(all, strings.Join(keys, " "))
		}
		c.Get("PUBLISH __keyevent__end end")
		var events []string
		for {
			m := listener.Reply()
			if strings.Contains(m, "end end") {
				break
			}
			events = append(events, m)
		}
		slices.Sort(events)
		return append(all, events...)
	}
	for _, policy := range []string{
		"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "nosuch", "Volatile-TTL",
	} {
		want, got := after(redis.Addr, policy), after(n.Addr(), policy)
		for i := range want {
			if i >= len(got) || got[i] != want[i] {
				t.Errorf("%s: %q, want %q", policy, got[min(i, len(got)-1)], want[i])
				break
			}
		}
		if len(got) > len(want) {
			t.Errorf("%s: and then %q", policy, got[len(want):])
		}
	}
}

// TestEvictionOutlivesAFailover: a replica has the data of the primary, whatever was evicted, and goes
// on with it when it is one.
func TestEvictionOutlivesAFailover(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	n1 := startNode(t, func(c *Config) { c.MaxMemory, c.MaxMemoryPolicy = "300kb", "allkeys-lru" })
	cfg := n1.cfg
	cfg.NodeID = "n2"
	n2 := runNode(t, cfg)
	waitRole(t, n2, RoleReplica)
	value := strings.Repeat("v", 500)
	write := func(n *Node, from int) {
		t.Helper()
		c := talk(t, n)
		const pipeline = 20
		for first := from; first < from+2000; first += pipeline {
			for i := range pipeline {
				c.Send(fmt.Sprintf("SET key%d %s", first+i, value))
			}
			for range pipeline {
				expectReply(t, c, "+OK")
			}
		}
		if e := n.engine.Publish(); e.Evicted < 1000 || e.Dataset > 310_000 {
			t.Errorf("%s has evicted %d keys and holds %d bytes", n.cfg.NodeID, e.Evicted, e.Dataset)
		}
	}
	same := func() {
		t.Helper()
		digest := func(n *Node) string {
			n.engine.Lock()
			defer n.engine.Unlock()
			return n.engine.Keyspace().Digest().String()
		}
		testenv.Eventually(t, testenv.Patience, "both to have the same data", func(context.Context) error {
			if digest(n1) != digest(n2) {
				return errors.New("they have not")
			}
			return nil
		})
	}
	write(n1, 0)
	same()
	testenv.Eventually(t, beforeExpiry, "the primary to hand over", func(ctx context.Context) error {
		if n2.Role() == RolePrimary {
			return nil
		}
		if err := n1.shard.RequestHandover(ctx, etcdfence.Handover{To: "n2"}); err != nil {
			return err
		}
		return errors.New("it does not")
	})
	write(n2, 1000)
	waitRole(t, n1, RoleReplica)
	same()
}
