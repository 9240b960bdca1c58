package node

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// The links to a live primary break again and again. Clients without retries count from 1 to n through a node, over
// TLS, through a relay and through a sidecar. The simulation has the crashes.
func TestBrokenLinksAreResumed(t *testing.T) {
	t.Parallel()
	certs, addr := newCerts(t), testenv.FreeAddr(t)
	links := testenv.NewProxy(t, addr)
	first := startNode(t, func(c *Config) { c.Listen, c.Announce, c.TLS = addr, links.Addr(), certs.config("no") })
	cfg := first.cfg
	cfg.NodeID, cfg.Listen, cfg.PrimaryListen, cfg.Announce, cfg.Metrics = "n2", "127.0.0.1:0", "127.0.0.1:0", "", nil
	second := runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	_, relayPort, _ := holding(t, cfg.Cluster, nil)

	ways := []*redis.Options{{Addr: primaryPort(second)}, {Addr: primaryPort(second), TLSConfig: certs.redis(addr).Options().TLSConfig}, {Addr: relayPort}}
	ways = append(ways, &redis.Options{Addr: startSidecar(t, nil, second.Addr()).Addr()})
	counts := make([]atomic.Int64, len(ways))
	var done atomic.Bool
	var wg sync.WaitGroup
	defer wg.Wait()
	defer done.Store(true)
	for i, o := range ways {
		o.MaxRetries, o.ReadTimeout, o.DB = -1, time.Minute, i
		db := redis.NewClient(o)
		wg.Go(func() {
			defer db.Close()
			for !done.Load() {
				pipe, n := db.Pipeline(), counts[i].Load()
				read, written := pipe.StrLen(t.Context(), "k"), pipe.Append(t.Context(), "k", "x")
				if _, err := pipe.Exec(t.Context()); err != nil || read.Val() != n || written.Val() != n+1 {
					t.Errorf("client %d after %d writes: %v, %v", i, n, read, written)
					return
				}
				counts[i].Add(1)
			}
		})
	}
	for round := range 12 {
		for i := range counts {
			before := counts[i].Load()
			awaitTrue(t, fmt.Sprint("client ", i, " to continue"), func() bool { return t.Failed() || counts[i].Load() > before+2 })
		}
		if round%2 == 0 {
			links.Blackhole(testenv.Down)
			awaitTrue(t, "a reply to be lost", func() bool { return t.Failed() || links.Held(testenv.Down) > 0 })
		}
		links.Reset()
		links.Heal()
	}
}
