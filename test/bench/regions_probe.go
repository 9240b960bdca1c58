package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// probeKey is a list that grows by one element with each write of a probe.
	probeKey = "probe"
	// probeEvery is the pause between a probe's requests, and so the resolution of its results.
	probeEvery = 20 * time.Millisecond
	// catchUpLimit bounds the wait for the standby.
	catchUpLimit = 10 * time.Minute
)

// probeDuring calls probe repeatedly while work runs, and afterwards until it reports that it has finished.
func probeDuring(ctx context.Context, work func(context.Context) error, probe func(ctx context.Context, working bool) (finished bool, err error)) error {
	g, ctx := errgroup.WithContext(ctx)
	working, done := context.WithCancel(ctx)
	defer done()
	if _, err := probe(ctx, true); err != nil {
		return err
	}
	g.Go(func() error {
		defer done()
		return work(ctx)
	})
	g.Go(func() error {
		for {
			busy := working.Err() == nil
			if finished, err := probe(ctx, busy); err != nil || finished && !busy {
				return err
			}
			if err := backoff.Sleep(ctx, probeEvery); err != nil {
				return err
			}
		}
	})
	return g.Wait()
}

// lagDuring returns the times from the acknowledgement of a write until the standby shows it, while work runs.
// It returns once the standby has all of those writes.
func (p *regionPair) lagDuring(ctx context.Context, work func(context.Context) error) (*histogram, error) {
	type write struct {
		length int64
		at     time.Time
	}
	var unseen []write
	lags := new(histogram)
	return lags, probeDuring(ctx, work, func(ctx context.Context, working bool) (bool, error) {
		if working {
			r, err := do(ctx, p.primary.addr, "RPUSH", probeKey, "x")
			if err != nil {
				return false, err
			}
			unseen = append(unseen, write{r.Int(), time.Now()})
		}
		r, err := login{readOnly: true}.do(ctx, p.standby.addr, "LLEN", probeKey)
		for ; len(unseen) > 0 && unseen[0].length <= r.Int(); unseen = unseen[1:] {
			lags.add(time.Since(unseen[0].at))
		}
		if len(unseen) > 0 && time.Since(unseen[0].at) > catchUpLimit {
			return false, fmt.Errorf("the standby is more than %v behind", catchUpLimit)
		}
		return len(unseen) == 0, err
	})
}

// catchUp waits until the standby has every earlier write.
func (p *regionPair) catchUp(ctx context.Context) error {
	_, err := p.lagDuring(ctx, func(context.Context) error { return nil })
	return err
}

// switchoverPause runs a switchover, and returns the longest time between two acknowledged writes of a client that
// tries both regions. It fails if one of them is lost.
func (p *regionPair) switchoverPause(ctx context.Context) (longest time.Duration, err error) {
	addrs, last, length := []string{p.primary.addr, p.standby.addr}, time.Now(), int64(0)
	err = probeDuring(ctx, p.switchOver, func(ctx context.Context, _ bool) (bool, error) {
		r, err := do(ctx, addrs[0], "RPUSH", probeKey, "x")
		switch {
		case err != nil && time.Since(last) > ready:
			return false, fmt.Errorf("no region accepts writes: %w", err)
		case err != nil:
			addrs[0], addrs[1] = addrs[1], addrs[0]
			return false, nil
		case r.Int() <= length:
			return false, fmt.Errorf("a write is lost: the list had %d elements, and has %d after another push", length, r.Int())
		}
		longest, last, length = max(longest, time.Since(last)), time.Now(), r.Int()
		return true, nil
	})
	return longest, err
}
