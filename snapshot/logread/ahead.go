package logread

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// requestsAhead is how many segments are asked about at once: a search is mostly waiting for small answers.
	requestsAhead = s3segments.MaxParallelReads
	// bytesAhead bounds the segments that are held whole meanwhile.
	bytesAhead = 64 << 20
)

// small is the cost for inOrder of a request that fetches no entries.
func small(part) int64 { return 0 }

// whole is the cost for inOrder of fetching a segment.
func whole(p part) int64 { return min(p.Size, bytesAhead) }

// inOrder runs get for several parts at once, and hands the results to take in the order of the parts. The first
// error in that order ends it. It returns when all that it started has ended.
func inOrder[T any](ctx context.Context, parts []part, cost func(part) int64, get func(context.Context, part) (T, error), take func(part, T) error) error {
	type result struct {
		value T
		err   error
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	budget := semaphore.NewWeighted(bytesAhead)
	var queue []chan result
	for i, p := range parts {
		for next := i + len(queue); next < len(parts) && len(queue) < requestsAhead && budget.TryAcquire(cost(parts[next])); next++ {
			done := make(chan result, 1)
			queue = append(queue, done)
			running.Go(func() {
				value, err := get(ctx, parts[next])
				done <- result{value, err}
			})
		}
		r := <-queue[0]
		if r.err != nil {
			return r.err
		}
		if err := take(p, r.value); err != nil {
			return err
		}
		queue = queue[1:]
		budget.Release(cost(p))
	}
	return nil
}
