// Package jobs runs the control plane's background work on clusters: snapshots, initialization and deletion,
// resharding, live imports and live restores.
//
// A Runner lasts for one term as leader. It owns the goroutines, runs at most one attempt of each job at a time, limits
// the concurrency of expensive jobs, and tracks progress and failures in memory.
//
// It stores nothing and retries nothing. Callers derive from etcd which jobs are due, and call Start for as long as they
// are. The next leader does the same with an empty Runner, so every job must be safe to repeat, and must fence its
// own writes.
package jobs

import (
	"context"
	"time"
)

// Job describes a piece of work.
type Job struct {
	// Cluster and Name identify the job.
	Cluster, Name string
	// Run makes one attempt. Until it returns, it may call report from any goroutine.
	Run func(ctx context.Context, report func(progress any)) (result any, err error)

	// Queued makes the job wait for its cluster's other queued jobs, and then for one of the Runner's slots. It is for
	// work that uses this machine's memory and CPU.
	Queued bool
	// Spread marks a queued job that waits for a machine by itself. Such jobs have slots of their own.
	Spread bool
	// Resumable says that the job stores its own progress and outcome. Its Progress then carries over to the next
	// attempt, and the Runner forgets it once it succeeds or is stopped. Any other job stays Done until Forget.
	Resumable bool
	// MaxBackoff caps the time from a failure to Status.RetryAt, which starts at two seconds and doubles.
	MaxBackoff time.Duration

	// Advanced, if set, reports whether new progress shows that the last failure is overcome, which clears Status.Err.
	// before may be nil. It must not call the Runner.
	Advanced func(before, after any) bool
	// Ended, if set, is called after each attempt, once Statuses shows the outcome.
	Ended func()
}

// Status is what a Runner knows about a job.
type Status struct {
	Running  bool // also while it is queued
	Progress any  // the last report, or nil
	Attempts int  // that have ended

	Done   bool
	Result any // if Done

	Err     error     // of the last attempt that has ended
	RetryAt time.Time // when the caller should start the next attempt
}

// after returns the status that follows an attempt.
func (s Status) after(j Job, result any, err error, now time.Time) Status {
	s.Running, s.Err = false, err
	s.Attempts++
	if !j.Resumable {
		s.Progress = nil
	}
	if err == nil {
		s.Done, s.Result = true, result
	} else {
		s.RetryAt = now.Add(min(time.Second<<min(s.Attempts, 10), j.MaxBackoff))
	}
	return s
}
