package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// uploadTime is how overdue a segment can seem although uploads work: it takes time to store, and the sealed pointer is
// read before the node answers.
const uploadTime = 5 * time.Second

// checkBucketAccess reports a node whose requests to the bucket fail. Any success ends an outage for the node, so it
// sees many short ones if only writes are refused. The condition therefore stays until the log is uploaded again.
func (s subject) checkBucketAccess(n Node, shard admin.ShardStatus) {
	v, earlier := n.Answer.Vitals, slices.IndexFunc(s.past.reported, s.matcher(condition.BucketUnreachable))
	if v == nil || n.Answer.Err != nil {
		if n.ObjectStorage == "away" {
			s.add(condition.BucketUnreachable, critical, "%s cannot access the bucket: its requests fail", n.ID)
		}
		return
	}
	overdue := uploadOverdue(n.Answer.Report, shard)
	switch {
	case v.StoreError != "" && (earlier >= 0 || overdue >= condition.StoreErrorGrace || s.isOutage(v.StoreErrorFor)):
		s.add(condition.BucketUnreachable, critical, "%s cannot access the bucket: %s", n.ID, v.StoreError)
	case earlier >= 0 && overdue > uploadTime:
		s.add(condition.BucketUnreachable, critical, "%s", s.past.reported[earlier].Message)
	case earlier >= 0:
		s.awaitLogChecks(s.past.reported[earlier])
	}
}

// isOutage tells an outage of the bucket from a node's retries on one unreadable object. An older node does not say
// how long its requests have failed.
func (s subject) isOutage(failingFor time.Duration) bool {
	return failingFor == 0 || failingFor >= condition.StoreErrorGrace ||
		slices.ContainsFunc(s.machines, func(m Machine) bool { return m.Vitals != nil && m.Vitals.BucketError != "" })
}

// uploadOverdue returns for how long a primary's next segment has been due. An idle shard has sealed nothing for long,
// and a busy one's head is never empty. Only both together are a delay.
func uploadOverdue(r insight.Report, shard admin.ShardStatus) time.Duration {
	if shard.HeadEntries == 0 {
		return 0
	}
	return min(headAge(r.Samples), r.Vitals.Time.Sub(shard.SealedAt)) - r.Vitals.SegmentAge
}

// checkLifecycleRules reports the rules that any server has found. An examination reads them itself.
func (s subject) checkLifecycleRules(c Cluster) {
	var rules []string
	for _, m := range s.machines {
		if m.Vitals != nil && c.Examination == nil {
			rules = append(rules, m.Vitals.HarmfulRules[s.cluster]...)
		}
	}
	slices.Sort(rules)
	for _, rule := range slices.Compact(rules) {
		s.in("lifecycle rule " + rule).reportHarmfulRule(rule)
	}
}

func (s subject) reportHarmfulRule(name string) {
	s.advise(condition.BucketUnsafe, critical, fmt.Sprintf("the lifecycle rule %q deletes or archives the log or snapshots", name),
		"Remove the rule, or limit it to another prefix. Redoubt deletes objects that it no longer needs.")
}
