package verifier

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node/engine/sumpoint"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

const (
	// A step holds the engine's lock for stepTime, and reads the clock after each stepWork.
	stepTime = 500 * time.Microsecond
	stepWork = 16 << 10
	// entryPoll is how often a node without traffic checks whether it is at the entry.
	entryPoll = 20 * time.Millisecond
	// urgentPercent is the share of time for a requested round, a suspected difference, or a backlog.
	urgentPercent = 25
	// Above hurryBacklog a checksum is urgent. It is given up once it has been above maxBacklog for backlogGrace.
	hurryBacklog = 16 << 20
	maxBacklog   = 128 << 20
	backlogGrace = 2 * time.Second
	// beatEvery is how often a running party reports.
	beatEvery = time.Second
)

// answer is this node's work for one pass.
type answer struct {
	*Verifier
	pass     *verdict.Pass
	revision int64

	// What the pass over memory has learned for the one over storage.
	limits keyspace.Config
	data   int64
}

// answerUntilReplaced answers the pass of a view, if it has one for this node, and returns when the record has changed.
func (v *Verifier) answerUntilReplaced(ctx context.Context, of *view) {
	var working sync.WaitGroup
	defer working.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if p := of.record.Pass; p != nil && p.Checksum == keyspace.TallyVersion && slices.Contains(p.Nodes, v.env.NodeID) {
		a := &answer{Verifier: v, pass: p, revision: of.revision}
		working.Go(func() {
			if a.reporting(ctx, v.env.NodeID, a.sumMemory) && p.Witness == v.env.NodeID {
				a.reporting(ctx, verdict.StorageParty, a.sumStorage)
			}
		})
	}
	_ = v.await(ctx, 0, func(now *view) bool { return now.revision != of.revision }) // the caller checks ctx
}

// summer computes a party's sums, and fills in what the report says about their origin.
type summer func(ctx context.Context, r *verdict.Report, progress func(phase string, done, total int64)) (*verdict.Sums, error)

// reporting runs sum, publishes its progress and its result, and reports whether it succeeded. sum never waits for etcd.
func (a *answer) reporting(ctx context.Context, party string, sum summer) bool {
	var (
		result  = verdict.Report{Stage: verdict.Done}
		mu      sync.Mutex
		running verdict.Report
		begun   = make(chan struct{}, 1)
		done    = make(chan error, 1)
	)
	go func() {
		sums, err := sum(ctx, &result, func(phase string, done, total int64) {
			mu.Lock()
			defer mu.Unlock()
			if running.Stage == "" {
				begun <- struct{}{}
			}
			running = verdict.Report{Stage: verdict.Running, Phase: phase, Percent: int(min(100, 100*done/max(total, 1)))}
		})
		if err == nil {
			result.Sums, err = verdict.Seal(a.env.Ring, sums)
		}
		done <- err
	}()
	tick := time.NewTicker(beatEvery)
	defer tick.Stop()
	for beat := 1; ; beat++ {
		select {
		case err := <-done:
			if errors.Is(err, sumpoint.ErrMissed) {
				result = verdict.Report{Stage: verdict.Missed}
			} else if err != nil {
				result = verdict.Report{Stage: verdict.Failed, Error: err.Error(), Outage: a.env.Outage() != nil}
			}
			return a.report(ctx, party, result) && err == nil
		case <-begun:
		case <-tick.C:
		}
		mu.Lock()
		now := running
		mu.Unlock()
		if now.Beat = beat; now.Stage != "" {
			a.report(ctx, party, now)
		}
	}
}

// report publishes a report. If that fails, the pass is over, or the primary notices the silence.
func (a *answer) report(ctx context.Context, party string, r verdict.Report) bool {
	value, err := json.Marshal(r)
	return err == nil && ctx.Err() == nil && a.env.Shard.ReportVerification(ctx, a.revision, party, value) == nil
}

// percent is the share of its time that the node gives to the pass.
func (a *answer) percent() int {
	return max(1, a.pass.Percent, int(a.env.Settings.CPUPercent.Load()))
}

// restAfter is the pause that makes some work a share of the time.
func restAfter(work time.Duration, percent int) time.Duration {
	return work * time.Duration(max(100-percent, 0)) / time.Duration(percent)
}

// sumMemory is the summer of the node's own data.
func (a *answer) sumMemory(ctx context.Context, r *verdict.Report, progress func(string, int64, int64)) (*verdict.Sums, error) {
	point, tally := a.env.Point, verdict.NewTally(a.pass.Scope)
	var sum *sumpoint.Sum
	a.locked(func() {
		ks := point.Data.Keyspace()
		sum, r.Data, r.LedUpTo = point.Await(a.pass.Seq, tally.SumOf), a.env.DataID(), point.LedUpTo
		a.limits, a.data = *ks.Config(), ks.MemoryUsed()
	})
	defer a.locked(func() { point.End(nil) })
	for asked, bounded := time.Now(), time.Now(); ; {
		var s step
		held := a.locked(func() { s = takeStep(point, sum) })
		if s.backlog <= maxBacklog {
			bounded = time.Now()
		}
		rest := entryPoll
		switch {
		case s.err != nil:
			return nil, s.err
		case s.done:
			inconsistent, err := a.audit(ctx, sum, tally, func() { progress("", 1, 1) })
			r.Epoch, r.Inconsistent = sum.Epoch, inconsistent
			return tally.Sums(), err
		case time.Since(bounded) > backlogGrace:
			return nil, errors.New("large values changed faster than they could be read")
		case s.begun:
			progress("", int64(s.keys), int64(s.total))
			percent := a.percent()
			if s.backlog > hurryBacklog {
				percent = max(percent, urgentPercent)
			}
			rest = restAfter(min(held, 4*stepTime), percent) // a longer step was preempted
		case time.Since(asked) > 2*silence: // the pass was abandoned
			return nil, fmt.Errorf("entry %d was not reached", a.pass.Seq)
		}
		if err := backoff.Sleep(ctx, rest); err != nil {
			return nil, err
		}
	}
}

// step is the state of a checksum after one hold of the engine's lock.
type step struct {
	begun, done bool
	keys, total int
	backlog     int64
	err         error
}

func takeStep(point *sumpoint.Point, sum *sumpoint.Sum) (s step) {
	point.Check()
	c := sum.Checksum
	if s.err = sum.Err(); s.err != nil || c == nil {
		return s
	}
	for began := time.Now(); !s.done && time.Since(began) < stepTime; {
		_, s.done = c.Step(stepWork)
	}
	s.keys, s.total, _ = c.Progress()
	s.begun, s.backlog, s.err = true, c.Backlog(), sum.Err()
	return s
}
