package main

import (
	"context"
	"math"
	"strconv"
	"time"
)

const (
	// sustainData is how many bytes of keys the load writes over and over.
	sustainData = 64 << 20
	// sustainStep is the time that the lowest rate is one of.
	sustainStep = 10 * time.Second
	// headEvery is how often the head's size is looked at.
	headEvery = 250 * time.Millisecond
)

// sustained is what a long load has reached.
type sustained struct {
	rate, lowest float64 // MB/s: altogether, and in the slowest step
	p99          time.Duration
}

// keepUp runs the load for d, in steps of about sustainStep.
func (b *bencher) keepUp(ctx context.Context, l load, d time.Duration, what string) (sustained, error) {
	step := min(sustainStep, d)
	l.requests = l.clients * l.pipeline
	got, err := l.run(ctx)
	if err != nil {
		return sustained{}, err
	}
	all := sustained{lowest: math.Inf(1)}
	var written, took float64
	for took < d.Seconds() {
		l.requests = int(got.Ops*step.Seconds()) + 1
		if got, err = l.run(ctx); err != nil {
			return sustained{}, err
		}
		rate := got.Ops * float64(l.size) / 1e6
		written += float64(got.Requests) * float64(l.size) / 1e6
		took += float64(got.Requests) / got.Ops
		all = sustained{rate: written / took, lowest: min(all.lowest, rate), p99: max(all.p99, got.P99)}
		b.say("%s: %.0f s, %.1f MB/s", what, took, rate)
	}
	return all, nil
}

// headSize is in bytes.
type headSize struct{ most, limit float64 }

// watchHead looks at the node's head every headEvery, and a last time when it is stopped.
func watchHead(ctx context.Context, s *server) (stop func() (headSize, error)) {
	var size headSize
	look := func() error {
		info, err := s.login.info(ctx, s.addr)
		if err != nil {
			return err
		}
		now, err := strconv.ParseFloat(info["head_bytes"], 64)
		if err != nil {
			return err
		}
		size.most = max(size.most, now)
		size.limit, err = strconv.ParseFloat(info["head_limit_bytes"], 64)
		return err
	}
	end, ended := make(chan struct{}), make(chan error)
	go func() {
		var err error
		for last := false; err == nil && !last; err = look() {
			select {
			case <-time.After(headEvery):
			case <-end:
				last = true
			}
		}
		ended <- err
	}()
	return func() (headSize, error) {
		close(end)
		err := <-ended
		return size, err
	}
}
