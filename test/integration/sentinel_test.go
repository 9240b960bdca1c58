package integration

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestSentinelClient: a client in Sentinel mode goes on after a planned hand-over and after the
// primary is killed, and nobody tells it of either.
func TestSentinelClient(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, cluster.NodeOptions{Flags: []string{"--sentinel-listen", "127.0.0.1:0"}}, cluster.Plain)
	c.AddNode(cluster.NodeOptions{Flags: []string{"--sentinel-listen", "127.0.0.1:0"}})
	var sentinels []string
	testenv.Eventually(t, testenv.Patience, "both sentinels to be known", func(ctx context.Context) error {
		nodes, err := c.Shard.Nodes(ctx)
		sentinels = nil
		for _, n := range nodes {
			sentinels = append(sentinels, n.Sentinel)
		}
		if err != nil || len(sentinels) != 2 {
			return fmt.Errorf("%q, %w", sentinels, err)
		}
		return nil
	})
	w := countBySentinel(t, sentinels)
	old := c.Primary()
	w.goesOn("the first primary")
	if out, code := c.Try("failover"); code != 0 {
		t.Fatalf("failover: exit %d\n%s", code, out)
	}
	now := c.PrimaryOtherThan(old)
	w.goesOn("a hand-over")
	c.Crash(now)
	c.PrimaryOtherThan(now)
	w.goesOn("the primary was killed")
	w.end()
	db := c.Dial(old.Addr)
	defer db.Close()
	if n, err := db.Get(t.Context(), "counter").Int64(); err != nil || n < w.acked.Load() {
		t.Errorf("%d was acknowledged, the counter is at %d, %v", w.acked.Load(), n, err)
	}
}

// sentinelWriter counts at whatever primary the sentinels name.
type sentinelWriter struct {
	t       *testing.T
	acked   atomic.Int64 // last number
	stop    context.CancelFunc
	done    chan struct{}
	longest atomic.Int64 // ns between two that were acknowledged, since last asked
	failed  atomic.Int64
}

func countBySentinel(t *testing.T, sentinels []string) *sentinelWriter {
	ctx, stop := context.WithCancel(t.Context())
	w := &sentinelWriter{t: t, stop: stop, done: make(chan struct{})}
	db := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: clusterName, SentinelAddrs: sentinels})
	go func() {
		defer close(w.done)
		defer db.Close()
		for last := time.Now(); ctx.Err() == nil; {
			n, err := db.Incr(ctx, "counter").Result()
			switch {
			case ctx.Err() != nil:
			case err != nil:
				w.failed.Add(1)
			case n <= w.acked.Load():
				t.Errorf("%d was acknowledged, and then %d", w.acked.Load(), n)
			default:
				w.acked.Store(n)
				w.longest.Store(max(w.longest.Load(), int64(time.Since(last))))
				last = time.Now()
			}
		}
	}()
	t.Cleanup(w.end)
	return w
}

// goesOn waits until more is acknowledged.
func (w *sentinelWriter) goesOn(after string) {
	w.t.Helper()
	from := w.acked.Load()
	testenv.Eventually(w.t, testenv.Patience, "the client to go on after "+after, func(context.Context) error {
		if n := w.acked.Load(); n < from+50 {
			return fmt.Errorf("%d more were acknowledged, %d failed", n-from, w.failed.Load())
		}
		return nil
	})
	w.t.Logf("after %s: longest gap %v, %d commands failed", after, time.Duration(w.longest.Swap(0)), w.failed.Swap(0))
}

func (w *sentinelWriter) end() { w.stop(); <-w.done }
