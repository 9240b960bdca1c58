package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// A bucket can come back without its objects, and an all-clear would then invite the restart that loses the data. So
// BucketUnreachable stays until each primary has checked its log since the condition began. A primary that has seen
// the outage does that by itself. That of an idle shard can miss a short outage, so the health check asks it to.

const (
	// requestWithin bounds RequestLogChecks. The next health check asks again.
	requestWithin = 2 * time.Second
	// refreshWithin bounds RefreshLogChecks, which asks for the results every refreshPoll.
	refreshWithin = 3 * time.Second
	refreshPoll   = 50 * time.Millisecond
)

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

	var asking sync.WaitGroup
	for _, c := range f.clusters() {
		o := observers[c.Spec.Name]
		waits := func(earlier wire.Condition) bool { return c.uncheckedSince(earlier, now) != "" }
		if o == nil || !slices.ContainsFunc(f.Previous, waits) {
			continue
		}
		asking.Go(func() { c.askAgain(ctx, o, insight.Question{CheckLog: true}) })
	}
	asking.Wait()
}

// askAgain asks the nodes that have answered before, and returns their answers by ID. That includes replicas,
// which check no log, because an observer disconnects from all other nodes.
func (c *Cluster) askAgain(ctx context.Context, o *observer.Observer, q insight.Question) map[string]observer.Answer {
	var nodes []etcdfence.NodeInfo
	for _, n := range c.Nodes {
		if n.Answer.Err == nil {
			nodes = append(nodes, n.NodeInfo)
		}
	}
	answers := map[string]observer.Answer{}
	for i, a := range o.Ask(ctx, nodes, func(etcdfence.NodeInfo) insight.Question { return q }) {
		answers[nodes[i].ID] = a
	}
	return answers
}

// RefreshLogChecks has all primaries check their logs now, and replaces the results of their periodic checks. It costs
// requests to the bucket, so it is for a command and not for a monitor. It follows Gather, and takes the observers
// of that by cluster.
func (f *Facts) RefreshLogChecks(ctx context.Context, observers map[string]*observer.Observer) {
	ctx, cancel := context.WithTimeout(ctx, refreshWithin)
	defer cancel()
	var asking sync.WaitGroup
	for _, c := range f.clusters() {
		if o := observers[c.Spec.Name]; o != nil {
			asking.Go(func() { c.refreshLogChecks(ctx, o) })
		}
	}
	asking.Wait()
}

func (c *Cluster) refreshLogChecks(ctx context.Context, o *observer.Observer) {
	// Replicas and older nodes have no SinceLogCheck, and ignore the request.
	waiting := map[string]*insight.Vitals{}
	for _, n := range c.Nodes {
		if v := n.Answer.Vitals; v != nil && n.Answer.Err == nil && v.SinceLogCheck > 0 {
			waiting[n.ID] = v
		}
	}
	if len(waiting) == 0 {
		return
	}

	c.askAgain(ctx, o, insight.Question{CheckLog: true})
	for len(waiting) > 0 && backoff.Sleep(ctx, refreshPoll) == nil {
		for id, a := range c.askAgain(ctx, o, insight.Question{Vitals: true}) {
			v, fresh := waiting[id], a.Vitals
			if v == nil || fresh == nil || fresh.SinceLogCheck == 0 { // the last: it has stepped down
				continue
			}
			// The check must have begun after the node's first answer. Only its own clock can tell, as answers may be slow.
			if fresh.SinceLogCheck > fresh.Time.Sub(v.Time) {
				continue
			}
			v.MissingEntries, v.SinceLogCheck = fresh.MissingEntries, fresh.SinceLogCheck
			delete(waiting, id)
		}
	}
	c.LateLogChecks = slices.Sorted(maps.Keys(waiting))
}

// checkLogRefreshed reports a primary whose log RefreshLogChecks could not vouch for, unless the cause is reported.
func (s subject) checkLogRefreshed(c Cluster, primary Node) {
	if slices.Contains(c.LateLogChecks, primary.ID) && !s.found(condition.LogIncomplete) && !s.reports(critical, condition.BucketUnreachable) {
		s.advise(condition.ReportMissing, unknown, fmt.Sprintf("%s has not confirmed within %v that the bucket has the log of %s", primary.ID, refreshWithin, s.part),
			"Run `redoubt status --cluster {cluster}`, which reads the bucket itself.")
	}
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
