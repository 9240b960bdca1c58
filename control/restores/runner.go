package restores

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

const (
	// pollEvery is how soon the leader notices a request, and how old a job's progress may be.
	pollEvery = 500 * time.Millisecond
	// etcdWithin bounds a request to etcd.
	etcdWithin = 15 * time.Second
	// keepFor is how long a job is kept after it has ended.
	keepFor = 7 * 24 * time.Hour
)

var (
	errDeposed    = errors.New("this control plane is no longer the leader")
	errSuperseded = errors.New("the restore was canceled, or its cluster deleted")
)

// Runner applies the plans of all jobs for one term as leader.
type Runner struct {
	*Service
	Leader clientv3.Cmp     // holds during that term
	Audit  *audit.Log       // is told when a restore ends; may be nil
	Clock  *wallclock.Clock // may be nil
}

// Run works until ctx ends, and returns when all that it began has ended.
func (r *Runner) Run(ctx context.Context) {
	changes := etcdwatch.NewFlag(ctx, r.Etcd, prefix)
	defer changes.Close()
	jobs.Poll(ctx, pollEvery, func(runner *jobs.Runner) {
		if !changes.Take() {
			return
		}
		active, err := r.activeJobs(ctx)
		if err != nil || len(active) > 0 { // the reconciler reports that etcd is unavailable
			changes.Raise()
		}
		for _, j := range active {
			runner.Start(jobs.Job{Cluster: j.Cluster.Name, Name: "restore", Resumable: true, Run: func(ctx context.Context, _ func(any)) (any, error) {
				(&attempt{Runner: r, job: j}).run(ctx)
				return nil, nil // the outcome is in the stored job
			}})
		}
	})
}

// activeJobs lists the jobs that need work, and deletes those that have ended long ago or whose cluster is gone.
func (r *Runner) activeJobs(ctx context.Context) (active []*job, _ error) {
	ctx, cancel := context.WithTimeout(ctx, etcdWithin)
	defer cancel()
	resp, err := r.Etcd.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	for _, kv := range resp.Kvs {
		switch j := new(job); {
		case json.Unmarshal(kv.Value, j) != nil: // requests for that cluster report it
		case j.State.Active() && !r.isGone(ctx, j.Cluster):
			active = append(active, j)
		case j.State.Active(), time.Since(j.Updated) > keepFor && r.Clock.Verdict().Believed():
			key := string(kv.Key)
			_, _ = r.Etcd.Txn(ctx).If(r.Leader, clientv3.Compare(clientv3.ModRevision(key), "=", kv.ModRevision)).Then(clientv3.OpDelete(key)).Commit()
		}
	}
	return active, nil
}

// isGone reports whether a cluster is known to have been deleted.
func (r *Runner) isGone(ctx context.Context, c Cluster) bool {
	if c.Created.IsZero() {
		return false
	}
	found, err := r.Store.Clusters.Get(ctx, c.Name)
	return errors.Is(err, store.ErrNotFound) || err == nil && !found.Created.Equal(c.Created)
}
