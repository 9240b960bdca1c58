package vitals

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/timing"
)

// lifecycleEvery is the time between two readings of a cluster's lifecycle rules. Such rules count in days.
const lifecycleEvery = time.Hour

// lifecycleWatch finds the bucket's lifecycle rules that delete or archive a cluster's data.
type lifecycleWatch struct {
	read    func(ctx context.Context, cluster string) ([]string, error)
	asked   map[string]time.Time
	harmful map[string][]string
}

// observe returns the harmful rules by cluster, in a map that it never changes. It reads those of an affected cluster
// on each call, so that a repair shows soon. An error changes nothing, because many stores have no such rules or deny
// the request, which `redoubt doctor` reports.
func (w *lifecycleWatch) observe(ctx context.Context, clusters []string, now time.Time) map[string][]string {
	asked, harmful := map[string]time.Time{}, map[string][]string{}
	for _, name := range clusters {
		rules := w.harmful[name]
		if asked[name] = w.asked[name]; len(rules) > 0 || now.Sub(asked[name]) >= lifecycleEvery {
			asked[name] = now
			if current, err := w.read(ctx, name); err == nil {
				rules = current
			}
		}
		if len(rules) > 0 {
			harmful[name] = rules
		}
	}
	w.asked, w.harmful = asked, harmful
	return harmful
}

// WatchLifecycle follows the rules of all clusters until ctx ends.
func (m *Meter) WatchLifecycle(ctx context.Context, bucket founding.Bucket) {
	w := lifecycleWatch{read: func(ctx context.Context, cluster string) ([]string, error) {
		return bucket.Folder(cluster).HarmfulRules(ctx)
	}}
	for backoff.Sleep(ctx, timing.BucketEvery) == nil {
		harmful := w.observe(ctx, slices.Collect(maps.Keys(m.Prober.Report().Clusters)), time.Now())
		m.mu.Lock()
		m.last.HarmfulRules = harmful
		m.mu.Unlock()
	}
}
