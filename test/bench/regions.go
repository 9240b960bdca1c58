package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// regionValue is the size of the values, which do not compress.
	regionValue = 1000
	// regionPeriods is the length of a measurement as a multiple of -seconds. It must span many segments.
	regionPeriods = 10
	// rateStep is the period of the bursts that make up a given write rate.
	rateStep = 200 * time.Millisecond
)

// runRegions measures a standby region: its lag, the pause of a switchover, and the requests of an idle pair.
func (b *bencher) runRegions(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	length := time.Duration(regionPeriods * c.seconds * float64(time.Second))
	fmt.Fprintf(out, "\n## A standby region\n\nEach region has one node, etcd member, S3 server and mirror, all on this machine, with %v each way "+
		"between regions and segment-age 1s. Values are %d random bytes.\n", regionLatency, regionValue)
	writes := load{clients: min(c.clients[0], 8), pipeline: 64, writes: allWrites, keys: c.keys, size: regionValue, random: true}
	var alone sustained
	err := b.withServers(h, func() (err error) {
		r := startRegionStores(h, c.redoubt, nil)
		writes.addr = startRedoubtNodeOn(h, c.redoubt, r.etcd, r.store, slices.Concat(regionNodeFlags, c.nodeFlags)...).addr
		alone, err = b.keepUp(ctx, writes, length*time.Duration(c.rounds), "sustained writes without a standby")
		return err
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Without a standby, the node sustains %.1f MB/s.\n", alone.rate)
	withPair := func(requests *atomic.Int64, measure func(*regionPair) error) error {
		return b.withServers(h, func() error {
			p, err := startRegionPair(ctx, h, c, requests)
			if err != nil {
				return err
			}
			return measure(p)
		})
	}
	if err := withPair(nil, func(p *regionPair) error { return b.measureLag(ctx, p, writes, alone.rate, length, out) }); err != nil {
		return err
	}
	if err := withPair(nil, func(p *regionPair) error { return b.measureSwitchovers(ctx, p, writes, c.regionMB, out) }); err != nil {
		return err
	}
	var requests atomic.Int64
	return withPair(&requests, func(p *regionPair) error {
		if err := backoff.Sleep(ctx, 2*length); err != nil { // polling slows down meanwhile
			return err
		}
		before, idle := requests.Load(), length*time.Duration(c.rounds)
		if err := backoff.Sleep(ctx, idle); err != nil {
			return err
		}
		fmt.Fprintf(out, "\nAn idle pair makes %.0f S3 requests a minute.\n", float64(requests.Load()-before)/idle.Minutes())
		return nil
	})
}

// measureLag runs all rounds of a rate without a pause, so that a backlog accumulates.
func (b *bencher) measureLag(ctx context.Context, p *regionPair, writes load, sustainedMB float64, length time.Duration, out io.Writer) error {
	fmt.Fprint(out, "\n| share of that rate | MB/s written | lag p50, s | lag p99, s |\n|--:|--:|--:|--:|\n")
	writes.addr = p.primary.addr
	for _, share := range []float64{0.01, 0.25, 0.5} {
		b.say("lag at %.1f MB/s", share*sustainedMB)
		var written float64
		lags, err := p.lagDuring(ctx, func(ctx context.Context) (err error) {
			written, err = writeAtRate(ctx, writes, share*sustainedMB, length*time.Duration(b.rounds))
			return err
		})
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "| %.0f %% | %.1f | %.2f | %.2f |\n", 100*share, written, lags.quantile(0.5).Seconds(), lags.quantile(0.99).Seconds())
	}
	return nil
}

// writeAtRate writes at most rate MB/s for length, and returns the rate that it has reached.
func writeAtRate(ctx context.Context, l load, rate float64, length time.Duration) (float64, error) {
	l.requests = int(rate*1e6*rateStep.Seconds())/l.size + 1
	start, written := time.Now(), 0.0
	for time.Since(start) < length {
		got, err := l.run(ctx)
		if err != nil {
			return 0, err
		}
		written += float64(got.Requests*l.size) / 1e6
		due := min(time.Duration(written/rate*float64(time.Second)), length)
		if err := backoff.Sleep(ctx, due-time.Since(start)); err != nil {
			return 0, err
		}
	}
	return written / time.Since(start).Seconds(), nil
}

func (b *bencher) measureSwitchovers(ctx context.Context, p *regionPair, fill load, sizesMB []int, out io.Writer) error {
	fmt.Fprint(out, "\n| MB of values | pause of a switchover, s | longest |\n|--:|--:|--:|\n")
	for _, mb := range slices.Sorted(slices.Values(sizesMB)) {
		b.say("switchovers with %d MB", mb)
		fill.addr, fill.fill, fill.keys = p.primary.addr, true, mb*1e6/regionValue
		fill.requests = fill.keys
		if _, err := fill.run(ctx); err != nil {
			return err
		}
		var pauses []float64
		for range b.rounds {
			if err := p.catchUp(ctx); err != nil {
				return err
			}
			pause, err := p.switchoverPause(ctx)
			if err != nil {
				return err
			}
			pauses = append(pauses, pause.Seconds())
		}
		fmt.Fprintf(out, "| %d | %.2f | %.2f |\n", mb, median(pauses), slices.Max(pauses))
	}
	return nil
}
