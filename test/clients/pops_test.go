package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// popsPerCrash is how many round trips each consumer makes around one crash.
const popsPerCrash = 4

// consumer takes jobs of one size with a plain RPOP, so a lost reply is a lost job.
type consumer struct {
	size, depth int  // depth is the number of pops in a pipeline
	beyondLimit bool // the manual allows its connection to close

	db               *redis.Client
	received, closed int
}

func (c *consumer) String() string { return fmt.Sprintf("%d times %d bytes", c.depth, c.size) }

func (c *consumer) job(n int) string { return fmt.Sprintf("%08d", n) + strings.Repeat("j", c.size-8) }

// fill queues the jobs for one crash.
func (c *consumer) fill(ctx context.Context) error {
	p := c.db.Pipeline()
	p.Del(ctx, c.String())
	for n := range popsPerCrash * c.depth {
		p.LPush(ctx, c.String(), c.job(c.received+n))
	}
	_, err := p.Exec(ctx)
	return err
}

// drain expects those jobs in order. It calls popped after each round trip.
func (c *consumer) drain(ctx context.Context, popped func()) error {
	for range popsPerCrash {
		p := c.db.Pipeline()
		for range c.depth {
			p.RPop(ctx, c.String())
		}
		replies, err := p.Exec(ctx)
		if _, answered := err.(redis.Error); err != nil && !answered && c.beyondLimit {
			c.closed++
			return nil
		} else if err != nil {
			return fmt.Errorf("job %d: %w", c.received, err)
		}
		for _, reply := range replies {
			if got := reply.(*redis.StringCmd).Val(); got != c.job(c.received) {
				return fmt.Errorf("job %d is %.8q, of %d bytes", c.received, got, len(got))
			}
			c.received++
		}
		popped()
	}
	return nil
}

// With a login, TLS and encryption, a crash loses no popped job within the documented limits. Beyond them, the
// connection may close, but never gets a wrong reply.
func TestCrashesAreInvisibleToPops(t *testing.T) {
	c := cluster.Start(t, clusterName, 1)
	c.AddNodes(2, cluster.NodeOptions{})
	addr := c.Endpoints()[0]
	if *throughSidecar {
		addr = c.StartSidecar().Addr
	}
	consumers := []*consumer{
		{size: 100, depth: 1},
		{size: 16_000, depth: 1}, {size: 20_000, depth: 1}, // the limit without a login
		{size: 60_000, depth: 1}, {size: 70_000, depth: 1}, {size: 400_000, depth: 1},
		{size: 520_000, depth: 1}, {size: 530_000, depth: 1, beyondLimit: true}, // one reply
		{size: 300, depth: 200}, {size: 10_000, depth: 100}, {size: 11_000, depth: 100, beyondLimit: true}, // a pipeline's replies
	}
	for _, q := range consumers {
		q.db = c.Dial(addr)
		defer q.db.Close()
	}
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	for round := 0; round < max(3, testenv.Rounds(t, 10)) && !t.Failed(); round++ {
		for _, q := range consumers {
			must(t, q.fill(t.Context()))
		}
		primary, progress := c.Primary(), make(chan struct{}, len(consumers)*(popsPerCrash+1))
		var wg sync.WaitGroup
		for _, q := range consumers {
			wg.Go(func() {
				if err := q.drain(t.Context(), func() { progress <- struct{}{} }); err != nil {
					t.Errorf("crash %d, %v: %v", round+1, q, err)
				}
				progress <- struct{}{}
			})
		}
		for range 1 + rng.IntN(len(consumers)) {
			<-progress
		}
		c.Crash(primary)
		wg.Wait()
		c.Restart(primary)
	}
	for _, q := range consumers {
		t.Logf("%v: %d jobs received, %d connections closed", q, q.received, q.closed)
	}
}
