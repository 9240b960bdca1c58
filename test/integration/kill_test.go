package integration

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestKillPrimary kills the primary over and over while writers write and keys are evicted. A replica
// takes over, the killed one comes back as a replica, and all have the same data.
func TestKillPrimary(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, cluster.NodeOptions{Flags: []string{
		"--segment-size", "64KiB", "--segment-age", "1s", "--maxmemory", "2mb", "--maxmemory-policy", "volatile-lru",
	}})
	ws := c.startWriters(4)
	endCache := c.startCache()
	rng := seeded(t, 0)
	var outages []time.Duration
	for round := range testenv.Rounds(t, 12) {
		ws.waitAcks(int64(50 + rng.IntN(200)))
		old := c.Primary()
		c.waitEvictions(old.Addr)
		c.Crash(old)
		start := time.Now()
		now := c.PrimaryOtherThan(old)
		outages = append(outages, time.Since(start))
		ws.waitAcks(10)
		db := c.Dial(now.Addr)
		ws.verify(db)
		db.Close()
		old.Restart()
		c.AwaitServing(old)
		if t.Failed() {
			t.Fatalf("round %d", round)
		}
	}
	ws.end()
	endCache()
	db := c.Dial(c.Primary().Addr)
	defer db.Close()
	ws.verify(db)
	c.sameEverywhere()
	t.Logf("%d operations acknowledged; time without a primary, by round: %v", ws.acked.Load(), outages)
	if out, code := c.Try("wal", "verify"); code != 0 {
		t.Errorf("wal verify: exit %d\n%s", code, out)
	}
}

// startCache has a client write keys that may be evicted, until end.
func (c *testCluster) startCache() (end func()) {
	addrs := c.Addrs()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		value := strings.Repeat("x", 4<<10)
		for n := 0; ctx.Err() == nil; n++ {
			db := c.Dial(addrs[n%len(addrs)])
			for i := 0; ctx.Err() == nil; i++ {
				if db.Set(ctx, fmt.Sprintf("cache:%d:%d", n, i), value, time.Hour).Err() != nil {
					break // it is not the primary, or has died
				}
			}
			db.Close()
			select {
			case <-ctx.Done():
			case <-time.After(20 * time.Millisecond): // before it looks for the primary elsewhere
			}
		}
	})
	end = func() { cancel(); wg.Wait() }
	c.t.Cleanup(end)
	return end
}

// waitEvictions waits until a node has evicted something since it leads.
func (c *testCluster) waitEvictions(addr string) {
	c.t.Helper()
	db := c.Dial(addr)
	defer db.Close()
	testenv.Eventually(c.t, testenv.Patience, "evictions", func(ctx context.Context) error {
		stats, err := db.InfoMap(ctx, "stats").Result()
		if n := stats["Stats"]["evicted_keys"]; err == nil && (n == "" || n == "0") {
			err = fmt.Errorf("evicted_keys: %q", n)
		}
		return err
	})
}

// TestKillDev kills a whole `redoubt dev` and starts it again on its folder.
func TestKillDev(t *testing.T) {
	t.Parallel()
	dev, rng := cluster.NewDev(t, testenv.Redoubt(t), "--segment-size", "64KiB", "--segment-age", "1s").Start(), seeded(t, 0)
	addrs := []string{dev.Addr, fmt.Sprint("127.0.0.1:", dev.Port+1)}
	ws := startWriters(t, 4, func() []string { return addrs })
	for range testenv.Rounds(t, 20) {
		ws.waitAcks(int64(50 + rng.IntN(200)))
		dev.Kill()
		dev.Start()
		ws.waitAcks(10)
		db := dial(addrs[0])
		ws.verify(db)
		db.Close()
		if t.Failed() {
			return
		}
	}
	ws.end()
	// Ctrl-C stops cleanly and loses nothing either.
	if code := dev.Interrupt(testenv.Patience); code != 0 {
		t.Errorf("Ctrl-C: exit code %d\n%s", code, dev.Log())
	}
	dev.Start()
	db := dial(addrs[0])
	defer db.Close()
	ws.verify(db)
	t.Logf("%d operations acknowledged", ws.acked.Load())
	if out, code := runRedoubt(t, nil, "wal", "verify", "--dir", dev.Dir); code != 0 {
		t.Errorf("wal verify: exit %d\n%s", code, out)
	}
}

// runRedoubt runs a command of the binary to its end.
func runRedoubt(t *testing.T, env []string, args ...string) (out string, code int) {
	t.Helper()
	return cluster.Run(t, cluster.Command(testenv.Redoubt(t), env, args...))
}
