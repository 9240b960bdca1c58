package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

func expectNumberSetting(t *testing.T, c *commandtest.Talker, name string, want int) {
	t.Helper()
	if got := c.Get("CONFIG GET " + name); got != fmt.Sprintf("[%s %d]", name, want) {
		t.Fatalf("got %q, want %d", got, want)
	}
}

func TestLimitsOfZeroSurviveALoad(t *testing.T) {
	names := strings.Fields(`hash-max-listpack-entries hash-max-listpack-value list-max-listpack-size set-max-intset-entries
		set-max-listpack-entries set-max-listpack-value zset-max-listpack-entries zset-max-listpack-value
		stream-node-max-bytes stream-node-max-entries hll-sparse-max-bytes lfu-log-factor lfu-decay-time`)
	simulate(t, func(t *testing.T, s simulated) {
		d := new(Directives)
		for _, name := range names {
			if _, err := d.Add(name, []string{"0"}); err != nil {
				t.Fatal(err)
			}
		}
		n := s.start(func(c *Config) { c.Directives, c.EnableDebugCommand = d, "yes" })
		c := dialerOf(n).Talk(t, n.Addr())
		expectPipeline(t, c, "HSET h f v; SADD s 1; ZADD z 1 m; RPUSH l a b; PFADD p a", ":1; :1; :1; :2; :1")
		for _, load := range []string{"SELECT 0", "DEBUG RELOAD", "DEBUG LOADAOF"} {
			expectPipeline(t, c, load, "+OK")
			for _, name := range names {
				expectNumberSetting(t, c, name, 0)
			}
			for key, want := range map[string]string{"h": "hashtable", "s": "hashtable", "z": "skiplist"} {
				if got := c.Get("OBJECT ENCODING " + key); got != want {
					t.Errorf("after %s, %s is a %s", load, key, got)
				}
			}
		}
	})
}

func TestLimitThatIsSetDuringALoadStays(t *testing.T) {
	const name = "hash-max-listpack-entries"
	simulate(t, func(t *testing.T, s simulated) {
		s.start(nil)
		s.world.Fabric.Add(fabric.Rule{From: "n2", To: mems3.Host, Delay: 200 * time.Millisecond})
		n := runNode(t, s.config("n2"))
		c := dialerOf(n).Talk(t, n.Addr())
		for limit := 1; n.Role() == RoleLoading; limit++ {
			expectPipeline(t, c, fmt.Sprintf("CONFIG SET %s %d", name, limit), "+OK")
			time.Sleep(50 * time.Millisecond)
			expectNumberSetting(t, c, name, limit)
		}
	})
}
