package health

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/jobs/admin"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/observer"
)

// A bucket can come back without its objects, and an all-clear would then invite the restart that loses the data. So
// BucketUnreachable stays until each primary has checked its log since the condition began. A primary that has seen
// the outage does that by itself. That of an idle shard can miss a short outage, so the health check asks it to.

// requestWithin bounds RequestLogChecks. The next health check asks again.
const requestWithin = 2 * time.Second

// clusters returns the managed and the unmanaged clusters.
func (f *Facts) clusters() []*Cluster {
	all := slices.Clone(f.Unmanaged)
	if f.Fleet != nil {
		for i := range f.Fleet.Clusters {
			all = append(all, &f.Fleet.Clusters[i])
		}
	}
	return all
}

// uncheckedSince names a primary that an outage concerns, and whose last check of the log is older. It is "" if there is none.
func (c *Cluster) uncheckedSince(outage wire.Condition, now time.Time) string {
	if outage.Code != condition.BucketUnreachable || (outage.Cluster != "" && outage.Cluster != c.Spec.Name) {
		return ""
	}
	for _, n := range c.Nodes {
		if v := n.Answer.Vitals; v != nil && n.Answer.Err == nil && v.SinceLogCheck > now.Sub(outage.Since) {
			return n.ID
		}
	}
	return ""
}

// RequestLogChecks asks for the checks that BucketUnreachable waits for. It follows Follow and Gather, and takes the
// observers of that by cluster.
func (f *Facts) RequestLogChecks(ctx context.Context, observers map[string]*observer.Observer) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	now := f.Now.Add(f.Installation.correction())
	question := func(etcdfence.NodeInfo) insight.Question { return insight.Question{CheckLog: true} }

	var asking sync.WaitGroup
	for _, c := range f.clusters() {
		o := observers[c.Spec.Name]
		waits := func(earlier wire.Condition) bool { return c.uncheckedSince(earlier, now) != "" }
		if o == nil || !slices.ContainsFunc(f.Previous, waits) {
			continue
		}
		// Replicas ignore the question. They are asked too, because an observer disconnects from all other nodes.
		var nodes []etcdfence.NodeInfo
		for _, n := range c.Nodes {
			if n.Answer.Err == nil {
				nodes = append(nodes, n.NodeInfo)
			}
		}
		asking.Go(func() { o.Ask(ctx, nodes, question) })
	}
	asking.Wait()
}

// isServersOutage matches the BucketUnreachable of the subject's machine.
func (s subject) isServersOutage(c wire.Condition) bool {
	return c.Machine == s.machine && s.matcher(condition.BucketUnreachable)(c)
}

// awaitLogChecks repeats the subject's BucketUnreachable, whose cause has ended, while a log is unchecked.
func (s subject) awaitLogChecks(earlier wire.Condition) {
	for _, c := range s.clusters {
		if primary := c.uncheckedSince(earlier, s.now()); primary != "" {
			s.advise(condition.BucketUnreachable, critical,
				fmt.Sprintf("the bucket answers again, but %s has not checked yet that it still has the log of %s", primary, c.Spec.Name),
				"Do not restart nodes. The check takes a few seconds, if that node can access the bucket.")
			return
		}
	}
}

// AddBucketFindings completes a gathered cluster by what a command has read from the bucket itself.
func (f *Facts) AddBucketFindings(status *admin.Status) {
	for _, c := range f.clusters() {
		if c.Spec.Name != status.Cluster || c.Live == nil {
			continue
		}
		c.Live.SnapshotsError = status.SnapshotsError
		for _, read := range status.Shards {
			if i := slices.IndexFunc(c.Live.Shards, func(s admin.ShardStatus) bool { return s.Shard == read.Shard }); i >= 0 {
				c.Live.Shards[i].Missing = read.Missing
			}
		}
	}
}

func (s subject) checkGap(shard admin.ShardStatus) {
	if g := shard.Gap; g != nil {
		s.add(condition.LogGap, warning, "log entries of %s between %d and %d were found missing from the bucket at %s, so earlier moments may not be restorable",
			s.part, g.First, g.Last, g.Found.Format(time.RFC3339))
	}
}
