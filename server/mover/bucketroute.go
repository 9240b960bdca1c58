package mover

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/timing"
)

const (
	// lostTrials is how many trials in a row a machine must lose before its control plane withdraws. That interrupts
	// its jobs, and no client waits for it.
	lostTrials = 3
	// rejoinAfter is how long after the last lost trial the control plane stays withdrawn.
	rejoinAfter = time.Minute
)

// bucketRoute gives up this machine's roles while it alone is cut off from the bucket.
type bucketRoute struct {
	self      string
	history   *History
	withdrawn *atomic.Pointer[string] // see rolemove.Report
	log       *slog.Logger

	inDoubt  func() bool
	held     func() bool
	trial    func(ctx context.Context, ports []string) []rolemove.Report
	complain func(context.Context) // of this machine's primaries
}

func (mv *Mover) bucketRoute() bucketRoute {
	return bucketRoute{
		self: mv.Self.Name, history: &mv.History, withdrawn: &mv.withdrawn, log: mv.Log,
		inDoubt: func() bool { return mv.Meter.BucketInDoubt(trialTime) },
		held:    func() bool { return mv.Fitness().MovesOff || mv.State().View.Recovering },
		trial:   mv.tryEverywhere, complain: mv.complainOfOwnShards,
	}
}

// watch runs until ctx ends.
func (b bucketRoute) watch(ctx context.Context) {
	var lastLost time.Time
	for lost := 0; backoff.Sleep(ctx, timing.MeasureEvery) == nil; {
		// The control plane returns only after a pause, so that a route that flaps does not interrupt jobs each time.
		if (b.held() || time.Since(lastLost) > rejoinAfter) && b.withdrawn.Swap(nil) != nil {
			b.log.Info("this machine's control plane may lead and run jobs again")
		}

		// A trial makes every machine read the bucket, so it needs a reason.
		var reports []rolemove.Report
		if !b.held() && b.inDoubt() {
			reports = b.trial(ctx, nil)
		}
		f := rolemove.OfControlPlane(b.self, reports)
		// In an outage of the bucket itself, no other machine would do better.
		if !f.Unfit() {
			lost = 0
			continue
		}

		// Clients wait for a primary, so the complaint goes out at once. The control plane waits for lostTrials.
		lost, lastLost = lost+1, time.Now()
		b.complain(ctx)
		if d := rolemove.Decide(f); d.Evidence != "" && lost >= lostTrials && b.withdrawn.CompareAndSwap(nil, &d.Evidence) {
			b.history.Add(rolemove.Attempt{Move: d.Move})
			b.log.Warn("this machine's control plane leaves the leadership and the jobs to others", "evidence", d.Evidence)
		}
	}
}

// WatchFitness follows the report of the server in dir for one of its children, until stop is called. The last report
// stands while the server does not answer.
func WatchFitness(ctx context.Context, dir home.Dir) (latest func() rolemove.Report, stop func(), _ error) {
	state, err := dir.Load()
	if err != nil {
		return nil, nil, err
	}
	var last atomic.Pointer[rolemove.Report]
	last.Store(new(rolemove.Report))
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		server := peer.NewClient(dir)
		defer server.Close()
		for ; ctx.Err() == nil; _ = cadence.Sleep(ctx, timing.MeasureEvery) {
			if r, err := peer.Fitness.Call(ctx, server, state.Self, peer.None{}); err == nil {
				last.Store(&r)
			}
		}
	})
	return func() rolemove.Report { return *last.Load() }, func() { cancel(); watching.Wait() }, nil
}
