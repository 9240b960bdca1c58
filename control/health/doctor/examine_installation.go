package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Servers are the machines of `redoubt server`. The methods are called concurrently.
type Servers interface {
	// MemberMetrics returns the metrics of the etcd member with a client URL, and its machine's time, or zero values.
	MemberMetrics(ctx context.Context, url string) (page string, now time.Time)
	// CheckConditions is that of s3segments.Shard, but needs no cluster.
	CheckConditions(context.Context) error
}

// ExamineInstallation is Examine for any number of clusters in t's etcd and bucket. It checks what they share once.
// t.Servers must be set, and t.Cluster need not exist. facts are the installation's, which it completes.
func ExamineInstallation(ctx context.Context, t Target, facts health.Facts, clusters []admin.Cluster, o Options) (Report, error) {
	e := newExamination(t, o)
	e.step("checking etcd")
	etcd := e.lookAtServersEtcd(ctx, facts.Installation)
	if e.examineStore(ctx); etcd.Err != nil {
		clusters = nil
	}
	for _, cluster := range clusters {
		c := facts.Cluster(cluster.Name)
		if cluster.Name != t.Name && !c.ShouldServe() {
			e.skip(condition.AreaNodes, fmt.Sprintf("cluster %s is being created or deleted", cluster.Name), "Run doctor again when that has finished.")
			continue
		}
		if err := e.examineCluster(ctx, cluster, c); err != nil {
			e.skip(condition.AreaNodes, fmt.Sprintf("nodes, limits, log and snapshots of cluster %s: %v", cluster.Name, err), "Run doctor again when etcd is available.")
		}
		if cluster.Name != t.Name && e.target.StoreErr == nil && !e.spareStore {
			c.Examination.Stores = append(c.Examination.Stores, lookAtRules(ctx, cluster.Store))
		}
	}
	return e.finish(ctx, facts, etcd)
}

// lookAtServersEtcd does not wait long for a quorum that the check of the servers has just missed.
func (e *examination) lookAtServersEtcd(ctx context.Context, in *health.Installation) health.Etcd {
	if in != nil && !in.Quorum {
		short, cancel := context.WithTimeoutCause(ctx, downTimeout, fmt.Errorf("no answer within %v", downTimeout))
		defer cancel()
		if etcd := e.lookAtMainEtcd(short); etcd.Err != nil {
			return etcd
		}
	}
	return e.lookAtMainEtcd(ctx)
}

// lookAtRules finds lifecycle rules that cover only one cluster.
func lookAtRules(ctx context.Context, store *s3segments.Store) health.Store {
	ctx, cancel := briefly(ctx)
	defer cancel()
	s := health.Store{URL: store.URL(""), OnlyRules: true}
	s.Rules, s.RulesErr = store.HarmfulRules(ctx)
	return s
}
