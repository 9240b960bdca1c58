package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// paced is a load of independent clients. Each sends one request at a time, and pauses for a random time in between.
// Without pauses, clients that share a commit would fall into step, which hides the wait for an append in flight.
type paced struct {
	clients []func(context.Context) error // each call is one request
	// interval is the mean time from one request of a client to its next. Pauses are exponentially distributed, and
	// shrink as latency grows, down to a mean of minPause.
	interval time.Duration
	length   time.Duration
}

const minPause = time.Millisecond

func (p paced) run(ctx context.Context) (sample, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	times := make([]histogram, len(p.clients))
	start := time.Now()
	for i, request := range p.clients {
		wg.Go(func() {
			var waited time.Duration
			for n := time.Duration(0); ; n++ {
				mean := max(p.interval-waited/max(n, 1), minPause)
				pause := time.Duration(rand.ExpFloat64() * float64(mean))
				if n > 0 && time.Since(start)+pause > p.length || backoff.Sleep(ctx, pause) != nil {
					return
				}
				sent := time.Now()
				if err := request(ctx); err != nil {
					cancel(err)
					return
				}
				took := time.Since(sent)
				times[i].add(took)
				waited += took
			}
		})
	}
	wg.Wait()
	took := min(time.Since(start), p.length) // the last reply may be late
	var all histogram
	for i := range times {
		all.merge(&times[i])
	}
	return sample{Requests: all.count(), Ops: float64(all.count()) / took.Seconds(), P50: all.quantile(0.50), P99: all.quantile(0.99)}, context.Cause(ctx)
}
