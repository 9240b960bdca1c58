package jobs

import (
	"context"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

// spreadSlots bounds the requests and clean-ups that jobs with Job.Spread cause on this machine.
const spreadSlots = 32

// Runner runs jobs until its context ends. It is safe for concurrent use.
type Runner struct {
	ctx     context.Context
	slots   chan struct{} // a semaphore for the queued jobs of all clusters
	spread  chan struct{} // the same for those with Job.Spread
	running sync.WaitGroup

	mu       sync.Mutex
	clusters map[string]*clusterJobs // none is empty
}

type clusterJobs struct {
	turn   chan struct{} // a semaphore for one queued job
	byName map[string]*entry
}

type entry struct {
	Status
	cancel context.CancelFunc // of the latest attempt
}

// NewRunner returns a Runner that runs at most slots queued jobs at a time. To shut it down, cancel ctx and call Wait.
func NewRunner(ctx context.Context, slots int) *Runner {
	return &Runner{ctx: ctx, slots: make(chan struct{}, slots), spread: make(chan struct{}, spreadSlots), clusters: map[string]*clusterJobs{}}
}

// Poll calls startDue with a Runner of one slot, at once and then once in every interval. It returns when ctx and all
// jobs have ended.
func Poll(ctx context.Context, interval time.Duration, startDue func(*Runner)) {
	r := NewRunner(ctx, 1)
	defer r.Wait()
	for ; ctx.Err() == nil; _ = cadence.Sleep(ctx, interval) {
		startDue(r)
	}
}

// Start begins an attempt unless the job is running or done, and reports whether it did.
func (r *Runner) Start(j Job) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.clusters[j.Cluster]
	if c == nil {
		c = &clusterJobs{turn: make(chan struct{}, 1), byName: map[string]*entry{}}
		r.clusters[j.Cluster] = c
	}
	e := c.byName[j.Name]
	if e == nil {
		e = new(entry)
		c.byName[j.Name] = e
	}
	if e.Running || e.Done {
		return false
	}
	e.Running = true
	e.cancel = r.Go(func(ctx context.Context) {
		result, err := r.attempt(ctx, j, e, c.turn)
		r.finish(ctx, j, e, result, err)
		if j.Ended != nil {
			j.Ended()
		}
	})
	return true
}

// Go runs a goroutine that has no status, such as a watch, but ends with the Runner like a job.
func (r *Runner) Go(run func(context.Context)) context.CancelFunc {
	ctx, cancel := context.WithCancel(r.ctx)
	r.running.Go(func() {
		defer cancel()
		run(ctx)
	})
	return cancel
}

// Wait blocks until nothing is running.
func (r *Runner) Wait() { r.running.Wait() }

func (r *Runner) attempt(ctx context.Context, j Job, e *entry, turn chan struct{}) (any, error) {
	if j.Queued {
		slots := r.slots
		if j.Spread {
			slots = r.spread
		}
		// The turn comes first, so that one cluster's backlog occupies no slots.
		for _, semaphore := range []chan struct{}{turn, slots} {
			select {
			case semaphore <- struct{}{}:
				defer func() { <-semaphore }()
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
	}
	return j.Run(ctx, func(progress any) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if j.Advanced != nil && j.Advanced(e.Progress, progress) {
			e.Err = nil
		}
		e.Progress = progress
	})
}

func (r *Runner) finish(ctx context.Context, j Job, e *entry, result any, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.Status = e.after(j, result, err, time.Now())
	if j.Resumable && (err == nil || ctx.Err() != nil) {
		r.forgetLocked(j.Cluster, j.Name)
	}
}

// Statuses returns the status of each of a cluster's jobs, by name.
func (r *Runner) Statuses(cluster string) map[string]Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[string]Status{}
	for name, e := range r.entriesLocked(cluster) {
		all[name] = e.Status
	}
	return all
}

// Stop cancels a running job without waiting for it, and forgets any other.
func (r *Runner) Stop(cluster, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entriesLocked(cluster)[name]; e != nil {
		e.cancel()
		r.forgetLocked(cluster, name)
	}
}

// Forget drops a job's status, unless it is running.
func (r *Runner) Forget(cluster, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetLocked(cluster, name)
}

// ForgetCluster is Forget for all jobs of a cluster.
func (r *Runner) ForgetCluster(cluster string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range r.entriesLocked(cluster) {
		r.forgetLocked(cluster, name)
	}
}

func (r *Runner) forgetLocked(cluster, name string) {
	entries := r.entriesLocked(cluster)
	if e := entries[name]; e != nil && !e.Running {
		delete(entries, name)
	}
	if len(entries) == 0 {
		delete(r.clusters, cluster)
	}
}

func (r *Runner) entriesLocked(cluster string) map[string]*entry {
	if c := r.clusters[cluster]; c != nil {
		return c.byName
	}
	return nil
}
