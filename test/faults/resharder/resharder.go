package resharder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/test/faults/workload"
)

// Check is the name under which violations by the coordinator are reported.
const Check = "resharding"

// What a job does, and what happens to its coordinator. A Tally counts them.
const (
	scaleOut  = "out"
	scaleIn   = "in"
	rebalance = "rebalance"

	undisturbed = "undisturbed"
	cancelled   = "cancelled"
	killed      = "killed"
	stale       = "stale"
)

var (
	goals        = []string{scaleOut, scaleIn, rebalance}
	disturbances = []string{cancelled, killed, stale, undisturbed}
)

const (
	// retryPause follows a plan or a run that has failed, as they may during a fault.
	retryPause = 200 * time.Millisecond
	tendEvery  = 2 * time.Second
	// lastDisturbedRound is the last of a coordinator's rounds in which it is disturbed. A job has more.
	lastDisturbedRound = 16
)

// Options configure a Resharder.
type Options struct {
	Coordinator reshard.Config
	Watch       *Watch
	Shards      int     // the cluster has up to one more or fewer
	Rates       []int64 // in bytes per second, from which each job draws one
	Seed        uint64
	Env         *workload.Env // takes the violations
	Log         func(format string, args ...any)
}

// Tally counts finished jobs by their goal, and by what happened to their coordinator.
type Tally map[string]int

// Missing returns the kinds of job that have not finished yet.
func (t Tally) Missing() []string {
	return slices.DeleteFunc(slices.Concat(goals, disturbances), func(kind string) bool { return t[kind] > 0 })
}

// Resharder runs jobs in a goroutine of its own, which Close ends. Its methods may be called concurrently.
type Resharder struct {
	o       Options
	cluster *etcdfence.Cluster
	rand    *rand.Rand
	stop    context.CancelFunc
	ended   chan struct{}

	mu     sync.Mutex
	last   bool // no further job begins
	tally  Tally
	status string
}

// Start begins the first job.
func Start(o Options) *Resharder {
	ctx, stop := context.WithCancel(context.Background())
	r := &Resharder{
		o: o, cluster: etcdfence.OpenCluster(o.Coordinator.Etcd, o.Coordinator.Cluster, etcdfence.Options{}),
		rand: rand.New(rand.NewPCG(o.Seed, 0x72657368617264)), stop: stop, ended: make(chan struct{}), tally: Tally{},
	}
	go func() {
		defer close(r.ended)
		for !r.finishing() && backoff.Sleep(ctx, retryPause) == nil {
			if err := r.job(ctx); err != nil && ctx.Err() == nil {
				r.note("the job has failed: %v", err)
				r.resume(ctx, false) // it may be stored even if Start has failed
			}
		}
	}()
	return r
}

// Close abandons the current job.
func (r *Resharder) Close() {
	r.stop()
	<-r.ended
}

// Finish begins no further job. It waits until the current one has ended and the shards have forgotten its moves.
func (r *Resharder) Finish(ctx context.Context) error {
	r.mu.Lock()
	r.last = true
	r.mu.Unlock()
	select {
	case <-r.ended:
		return r.o.Watch.AwaitSettled(ctx)
	case <-ctx.Done():
		return fmt.Errorf("the resharding has not finished (%s): %w", r.Status(), context.Cause(ctx))
	}
}

// AwaitAllKinds waits until a job of every kind has finished.
func (r *Resharder) AwaitAllKinds(ctx context.Context) error {
	for missing := r.Tally().Missing(); len(missing) > 0; missing = r.Tally().Missing() {
		if err := backoff.Sleep(ctx, retryPause); err != nil {
			return fmt.Errorf("waited for jobs of the kinds %v: %w", missing, err)
		}
	}
	return nil
}

// TendUntil repeats wait, which depends on further jobs, until it succeeds or a violation is found. In between it
// calls tend, which replaces the spare shard.
func (r *Resharder) TendUntil(ctx context.Context, within time.Duration, wait, tend func(context.Context) error) error {
	for deadline := time.Now().Add(within); ctx.Err() == nil; {
		wctx, cancel := context.WithTimeout(ctx, tendEvery)
		err := wait(wctx)
		cancel()
		if found, _ := r.o.Env.List(); err == nil || len(found) > 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%w (%s)", err, r.Status())
		}
		if err := tend(ctx); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// Tally returns the counts so far.
func (r *Resharder) Tally() Tally {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.tally)
}

// Status is the latest news of the current job.
func (r *Resharder) Status() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

func (r *Resharder) finishing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

func (r *Resharder) note(format string, args ...any) {
	status := fmt.Sprintf(format, args...)
	r.mu.Lock()
	defer r.mu.Unlock()
	if status != r.status {
		r.status = status
		r.o.Log("resharding: %s", status)
	}
}

func (r *Resharder) progress(p reshard.Progress) {
	r.note("%d of %d slots have moved, waiting for %q, last abort %q", p.Slots, p.TotalSlots, p.Waiting, p.LastAbort)
}

// draw prefers the kinds that have not finished yet.
func (r *Resharder) draw(kinds []string) string {
	tally := r.Tally()
	if missing := slices.DeleteFunc(slices.Clone(kinds), func(k string) bool { return tally[k] > 0 }); len(missing) > 0 && r.rand.IntN(8) > 0 {
		kinds = missing
	}
	return kinds[r.rand.IntN(len(kinds))]
}

func (r *Resharder) drawGoal() (string, reshard.Goal) {
	shards := len(r.o.Watch.Members())
	switch kind := r.draw(slices.DeleteFunc(slices.Clone(goals), func(k string) bool {
		return k == scaleOut && shards > r.o.Shards || k == scaleIn && shards < r.o.Shards
	})); kind {
	case scaleOut:
		return kind, reshard.Goal{Shards: shards + 1}
	case scaleIn:
		return kind, reshard.Goal{Shards: shards - 1}
	}
	return rebalance, reshard.Goal{Rebalance: []reshard.Measure{reshard.Memory, reshard.Load}[r.rand.IntN(2)]}
}

// job plans a job and runs it to its end. Scaling out is refused while there is no spare shard.
func (r *Resharder) job(ctx context.Context) error {
	kind, goal := r.drawGoal()
	disturbance, rate := r.draw(disturbances), r.o.Rates[r.rand.IntN(len(r.o.Rates))]
	c := reshard.Open(r.o.Coordinator)
	job, err := c.Plan(ctx, goal)
	if err != nil || job.Empty() {
		return err
	}
	r.note("%+v, %s, %d bytes/s: add %v, remove %v, %d moves", goal, disturbance, rate, job.Add, job.Remove, len(job.Moves))
	if err := c.Start(ctx, job, rate); err != nil {
		return err
	}
	happened := r.run(ctx, c, disturbance)
	r.resume(ctx, happened == cancelled)
	if ctx.Err() == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.tally[happened]++; happened != cancelled {
			r.tally[kind]++
		}
	}
	return nil
}

// run lets a job's first coordinator work, and returns the disturbance that it has met. A coordinator is disturbed
// between reading the cluster's state and acting on it.
func (r *Resharder) run(ctx context.Context, c *reshard.Coordinator, disturbance string) (happened string) {
	alive, kill := context.WithCancel(ctx)
	defer kill()
	// Its first rounds have the most to do.
	happened, rounds := undisturbed, 1+r.rand.IntN(1+r.rand.IntN(lastDisturbedRound))
	var before string
	_, err := c.Finish(alive, func(p reshard.Progress) {
		r.progress(p)
		if rounds--; rounds != 0 || disturbance == undisturbed {
			return
		}
		r.note("the coordinator is %s", disturbance)
		if happened = disturbance; disturbance == stale {
			r.resume(ctx, false)
			before = r.stored(ctx)
		} else {
			kill()
		}
	})
	if happened == stale {
		if after := r.stored(ctx); ctx.Err() == nil && (err == nil || after != before) {
			r.o.Env.Report(Check, "a stale coordinator has returned %v, and has left %s; before it woke up: %s", err, after, before)
		}
	}
	return happened
}

// stored describes what coordinators write to etcd.
func (r *Resharder) stored(ctx context.Context) (text string) {
	r.retry(ctx, func() error {
		topology, err1 := r.cluster.Topology(ctx)
		requests, err2 := r.cluster.Moves(ctx)
		_, revision, err3 := r.cluster.Reshard(ctx)
		text = fmt.Sprintf("topology %+v, %d requests, job of revision %d", topology, len(requests), revision)
		return errors.Join(err1, err2, err3)
	})
	return text
}

// resume runs new coordinators until no job is unfinished.
func (r *Resharder) resume(ctx context.Context, cancel bool) {
	r.retry(ctx, func() (err error) {
		c := reshard.Open(r.o.Coordinator)
		if cancel {
			err = c.Cancel(ctx)
		} else {
			err = c.Resume(ctx, nil)
		}
		if err == nil {
			_, err = c.Finish(ctx, r.progress)
		}
		if errors.Is(err, reshard.ErrNone) {
			return nil
		}
		return err
	})
}

// retry repeats try until it succeeds or ctx ends.
func (r *Resharder) retry(ctx context.Context, try func() error) {
	for err := try(); err != nil && backoff.Sleep(ctx, retryPause) == nil; err = try() {
		r.note("trying again after: %v", err)
	}
}
