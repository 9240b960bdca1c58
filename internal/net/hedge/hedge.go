// Package hedge repeats a request that is slow to answer without giving up on it, and takes the first success.
package hedge

import (
	"context"
	"time"
)

// Plan says when further attempts start and what becomes of their results.
type Plan[T any] struct {
	After time.Duration // from the first attempt to the second; 0: there is only one
	Every time.Duration // between later attempts
	// Final reports errors that another attempt cannot fix. May be nil.
	Final func(error) bool
	// Discard releases the result of an attempt that succeeded too late. May be nil.
	Discard func(T)
}

type result[T any] struct {
	value T
	err   error
}

// First runs attempts concurrently, numbered from 0, and returns the first success. It fails on a final error, or
// when an attempt fails and no other is pending. Attempts must return when their context ends: First cancels the
// pending ones and waits for them.
func (p Plan[T]) First(ctx context.Context, attempt func(ctx context.Context, n int) (T, error)) (T, error) {
	if p.After == 0 {
		return attempt(ctx, 0)
	}
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan result[T])
	started, pending := 0, 0
	start := func() {
		n := started
		started, pending = started+1, pending+1
		go func() {
			value, err := attempt(ctx, n)
			results <- result[T]{value, err}
		}()
	}
	defer func() {
		cancel()
		for range pending {
			if r := <-results; r.err == nil && p.Discard != nil {
				p.Discard(r.value)
			}
		}
	}()
	start()
	next := time.NewTimer(p.After)
	defer next.Stop()
	for {
		select {
		case <-next.C:
			if ctx.Err() == nil {
				start()
				next.Reset(p.Every)
			}
		case r := <-results:
			if pending--; r.err == nil || pending == 0 || p.Final != nil && p.Final(r.err) {
				return r.value, r.err
			}
		}
	}
}
