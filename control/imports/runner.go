package imports

import (
	"context"
	"log/slog"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
)

const (
	// listEvery is how soon a new import is found.
	listEvery = 500 * time.Millisecond
	// etcdWithin bounds a request to etcd.
	etcdWithin = 15 * time.Second
)

// Runner carries out the imports of all clusters for one elected time.
type Runner struct {
	Etcd    *clientv3.Client
	Store   *store.Store
	Fence   store.Fence
	Keys    *keywrap.Keys
	TempDir string // "": the system's
	Logger  *slog.Logger
}

// Run works until ctx ends, and returns when all that it began has ended.
func (r *Runner) Run(ctx context.Context) {
	var started map[string]int64 // the revision that each cluster's last job began with
	changes := etcdwatch.NewFlag(ctx, r.Etcd, store.ImportsPrefix)
	defer changes.Close()
	jobs.Poll(ctx, listEvery, func(runner *jobs.Runner) {
		if !changes.Take() {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, etcdWithin)
		defer cancel()
		revisions, err := r.Store.ImportRevisions(ctx)
		if err != nil {
			changes.Raise()
			return // the reconciler reports that etcd is unavailable
		}
		for cluster, revision := range revisions {
			if revision != started[cluster] && !runner.Start(r.job(cluster, revision)) {
				revisions[cluster] = started[cluster] // still due when the running job ends
				changes.Raise()
			}
		}
		started = revisions
	})
}

func (r *Runner) job(cluster string, revision int64) jobs.Job {
	return jobs.Job{Cluster: cluster, Name: "import", Resumable: true, Run: func(ctx context.Context, _ func(any)) (any, error) {
		r.work(ctx, cluster, revision)
		return nil, nil // the outcome is in the stored import
	}}
}
