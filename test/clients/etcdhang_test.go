package clients

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Busy workers give up during a hang of etcd. Pops that etcd had already received may still commit, so the number of
// lost jobs varies. But no later term may commit the others.
func TestHangOfEtcdLosesFewJobs(t *testing.T) {
	testenv.Exhaustive(t)
	const workers, jobs = 20, 20_000
	const work, timeout, hang = 20 * time.Millisecond, 5 * time.Second, 10 * time.Second
	c := cluster.Start(t, clusterName, 3)
	c.AddNodes(2, cluster.NodeOptions{Lease: etcdfence.DefaultLeaseTTL})
	o := c.ClientOptions(c.StartSidecar().Addr)
	o.ReadTimeout, o.PoolSize, o.MaxRetries = timeout, workers+1, -1
	db := redis.NewClient(o)
	defer db.Close()

	ctx := t.Context()
	for round := range testenv.Rounds(t, 2) {
		must(t, db.Del(ctx, "jobs").Err())
		must(t, db.LPush(ctx, "jobs", make([]any, jobs)...).Err())
		var delivered atomic.Int64
		var done atomic.Bool
		var wg sync.WaitGroup
		for range workers {
			wg.Go(func() {
				for !done.Load() {
					if db.RPop(ctx, "jobs").Err() == nil {
						delivered.Add(1)
					}
					time.Sleep(rand.N(2 * work))
				}
			})
		}
		progress := func() {
			from := delivered.Load()
			testenv.Eventually(t, cluster.Patience, "the workers get jobs", func(context.Context) error {
				if delivered.Load() < from+10*workers {
					return errors.New("too few")
				}
				return nil
			})
		}

		progress()
		for i := range c.Etcd.Endpoints() {
			c.Etcd.Stop(i)
		}
		time.Sleep(hang)
		for i := range c.Etcd.Endpoints() {
			c.Etcd.Cont(i)
		}
		returned := time.Now()
		progress()
		took := time.Since(returned)
		done.Store(true)
		wg.Wait()
		c.AwaitSettled()

		queued, err := db.LLen(ctx, "jobs").Result()
		must(t, err)
		lost := jobs - delivered.Load() - queued
		t.Logf("hang %d: %d jobs lost; the workers continued %v after it", round+1, lost, took.Round(100*time.Millisecond))
		if lost < 0 || lost > workers {
			t.Errorf("%d workers have lost %d jobs", workers, lost)
		}
	}
	for _, n := range c.Nodes {
		if strings.Contains(n.Log(), "committing pops whose clients may have left") {
			t.Errorf("%s has committed abandoned pops", n.ID)
		}
	}
}
