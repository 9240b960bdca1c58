package integration

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestPrimaryPort points applications with default settings at one address, which reaches the
// primary whoever that is. They see nothing of planned hand-overs, and of a primary that is killed
// no more than its connections' end.
func TestPrimaryPort(t *testing.T) {
	t.Parallel()
	port := fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))
	c := startCluster(t, 3, cluster.NodeOptions{Flags: []string{"--primary-listen", port}}, cluster.Plain)
	const clients = 6
	var apps [clients]struct{ done, errs atomic.Int64 }
	var longest atomic.Int64
	var stop atomic.Bool
	var wg sync.WaitGroup
	for i := range apps {
		db := redis.NewClient(&redis.Options{Addr: port})
		defer db.Close()
		wg.Go(func() {
			for last := time.Now(); !stop.Load(); {
				if err := db.Incr(t.Context(), fmt.Sprint("n", i)).Err(); err != nil {
					t.Logf("client %d: %v", i, err)
					apps[i].errs.Add(1)
					continue
				}
				apps[i].done.Add(1)
				now := time.Now()
				longest.Store(max(longest.Load(), int64(now.Sub(last))))
				last = now
			}
		})
	}
	// goOn waits until everybody has been answered again.
	goOn := func() {
		t.Helper()
		var before [clients]int64
		for i := range apps {
			before[i] = apps[i].done.Load()
		}
		testenv.Eventually(t, testenv.Patience, "every client to go on", func(context.Context) error {
			for i := range apps {
				if apps[i].done.Load() < before[i]+20 {
					return fmt.Errorf("client %d does not", i)
				}
			}
			return nil
		})
	}
	errs := func() (n int64) {
		for i := range apps {
			n += apps[i].errs.Swap(0)
		}
		return n
	}
	goOn()
	longest.Store(0)
	for range testenv.Rounds(t, 3) {
		old := c.Primary()
		if out, code := c.Try("failover"); code != 0 {
			t.Fatalf("failover: %s", out)
		}
		c.PrimaryOtherThan(old)
		goOn()
	}
	planned := time.Duration(longest.Swap(0))
	if n := errs(); n > 0 {
		t.Errorf("%d errors in planned hand-overs", n)
	}
	old := c.Primary()
	c.Crash(old)
	c.PrimaryOtherThan(old)
	goOn()
	if n := errs(); n > clients {
		t.Errorf("%d errors of %d clients when the primary was killed", n, clients)
	}
	t.Logf("longest time without an answer: %v in planned hand-overs, %v when the primary was killed", planned, time.Duration(longest.Load()))
	stop.Store(true)
	wg.Wait()
}
