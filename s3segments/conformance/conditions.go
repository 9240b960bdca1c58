package conformance

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

func checkCondition(ctx context.Context, s *s3segments.Store) error {
	return writeTwice(ctx, s, smallSize, s3segments.ErrNoConditions)
}

func checkLargeCondition(ctx context.Context, s *s3segments.Store) error {
	return writeTwice(ctx, s, largeSize, violated("the store has ignored the condition, and replaced the object"))
}

// writeTwice returns ifReplaced if a second object, of a size, is accepted.
func writeTwice(ctx context.Context, s *s3segments.Store, size int, ifReplaced error) error {
	first, err := create(ctx, s, key, smallSize)
	if err != nil {
		return err
	}
	switch err := putIfAbsent(ctx, s, key, random(size)); {
	case err == nil:
		return ifReplaced
	case !errors.Is(err, s3segments.ErrExists):
		return err
	}
	return wantBody(ctx, s, key, first)
}

// races finds a store that tests the condition and writes in two steps. The first round also opens the connections.
func races(rounds, writers, size int) func(context.Context, *s3segments.Store) error {
	return func(ctx context.Context, s *s3segments.Store) (err error) {
		for round := 0; round < rounds && err == nil; round++ {
			err = race(ctx, s, fmt.Sprint(key, round), writers, size)
		}
		return err
	}
}

// racesFor is races with small objects, which begins no further round after a time.
func racesFor(limit time.Duration, rounds, writers int) func(context.Context, *s3segments.Store) error {
	return func(ctx context.Context, s *s3segments.Store) (err error) {
		began := time.Now()
		for round := 0; round < rounds && err == nil && time.Since(began) < limit; round++ {
			err = race(ctx, s, fmt.Sprint(key, round), writers, smallSize)
		}
		return err
	}
}

func race(ctx context.Context, s *s3segments.Store, key string, writers, size int) error {
	bodies, results, start := make([][]byte, writers), make([]error, writers), make(chan struct{})
	var running sync.WaitGroup
	for i := range writers {
		bodies[i] = random(size)
		running.Go(func() {
			<-start
			results[i] = putIfAbsent(ctx, s, key, bodies[i])
		})
	}
	close(start)
	running.Wait()
	var winners [][]byte
	var failure error
	for i, err := range results {
		if err == nil {
			winners = append(winners, bodies[i])
		} else if !errors.Is(err, s3segments.ErrExists) {
			failure = err
		}
	}
	switch {
	case len(winners) <= 1 && failure != nil:
		return failure
	case len(winners) != 1:
		return violated("%d of %d concurrent conditional writes to one key have succeeded", len(winners), writers)
	}
	return wantBody(ctx, s, key, winners[0])
}
