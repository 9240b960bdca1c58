package reconcile

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
)

// ErrPermanent marks a job's error that a retry cannot fix.
var ErrPermanent = errors.New("reconcile: permanent failure")

// maxJobRetry bounds the wait after a queued job has failed.
const maxJobRetry = 5 * time.Minute

// run queues a job unless it is running or done. When it ends, its resources are reconciled again.
func (d *Driver) run(cluster string, a StartJob, do func(ctx context.Context, progress func(string)) (any, error)) {
	d.jobs.Start(jobs.Job{
		Cluster: cluster, Name: a.Key, Queued: true, MaxBackoff: maxJobRetry,
		Spread: d.cfg.SpreadsSnapshots && (a.Kind == MakeSnapshot || a.Kind == maintainShards),
		Run: func(ctx context.Context, report func(any)) (any, error) {
			result, err := do(ctx, func(text string) { report(text) })
			d.ended(ctx, cluster, a, err)
			return result, err
		},
		Ended: func() {
			if a.Snapshot != "" && a.Kind != InitializeShard {
				d.queue.add(keySnapshots + a.Snapshot)
			}
			d.queue.add(keyCluster + cluster)
		},
	})
}

// ended counts a job, and logs its failure.
func (d *Driver) ended(ctx context.Context, cluster string, a StartJob, err error) {
	d.metrics.jobs.WithLabelValues(string(a.Kind), result(err)).Inc()
	if err != nil && ctx.Err() == nil {
		d.log.Error("failed", "cluster", cluster, "job", a.String(), "err", err)
	}
}

// observeJobs returns a cluster's jobs by key.
func (d *Driver) observeJobs(cluster string) map[string]Job {
	all := map[string]Job{}
	for key, s := range d.jobs.Statuses(cluster) {
		all[key] = jobOf(s)
	}
	return all
}

// jobOf converts a job's status into the input of a decision.
func jobOf(s jobs.Status) Job {
	j := Job{Running: s.Running, Done: s.Done, Tries: s.Attempts, RetryAt: s.RetryAt}
	if s.Err != nil {
		j.Err, j.Permanent = strings.TrimSpace(s.Err.Error()), errors.Is(s.Err, ErrPermanent)
	}
	switch p := s.Progress.(type) {
	case string:
		j.Progress = p
	case spec.ReshardingStatus:
		j.Resharding = p
	case nil:
		if s.Running {
			j.Progress = "queued"
		}
	}
	return j
}
