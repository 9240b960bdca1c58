package imports

import (
	"context"
	"log/slog"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/crypto/keywrap"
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
	var jobs sync.WaitGroup
	defer jobs.Wait()
	var busy sync.Map          // by cluster
	seen := map[string]int64{} // the revision that each cluster's last job began with
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, listEvery) {
		short, cancel := context.WithTimeout(ctx, etcdWithin)
		all, err := r.Store.ImportRevisions(short)
		cancel()
		if err != nil {
			continue // the reconciler tells of an etcd that is away
		}
		for cluster, revision := range all {
			if _, is := busy.Load(cluster); is || seen[cluster] == revision {
				all[cluster] = seen[cluster]
				continue
			}
			busy.Store(cluster, true)
			jobs.Go(func() {
				defer busy.Delete(cluster)
				r.work(ctx, cluster, revision)
			})
		}
		seen = all
	}
}
