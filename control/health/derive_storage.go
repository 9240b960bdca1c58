package health

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

func (s subject) checkScrubs(c Cluster) {
	for _, n := range slices.Sorted(maps.Keys(c.Scrubs)) {
		part := fmt.Sprint("shard ", n)
		if !c.leavesOut(n) {
			lastScrub{Status: c.Scrubs[n], Of: part}.check(s.in(part))
		}
	}
}

func (s subject) checkBackups(c Cluster) {
	newest := c.Created
	var failed spec.SnapshotStatus
	for _, b := range c.Backups {
		if b.Status == spec.Available && b.CreatedAt.After(newest) {
			newest = b.CreatedAt
		} else if (b.Status == spec.Failed || b.Status == spec.Creating && b.Reason != "") && b.CreatedAt.After(failed.CreatedAt) {
			failed = b
		}
	}
	if failed.CreatedAt.After(newest) {
		s.add(condition.BackupFailing, warning, "the latest snapshot has failed: %s", failed.Reason)
	}
	standby := c.Status.Region != nil && c.Status.Region.Role == spec.RoleStandby
	if age := s.now().Sub(newest); age > condition.MaxBackupAge && c.Spec.SnapshotRetentionLimit > 0 && !standby {
		s.add(condition.BackupOld, warning, "the cluster has had no daily snapshot for %d days", age/day)
	}
}

func (s subject) checkStandby(c Cluster) {
	if why := c.Standby.Summary(fitness.Unfit); why != "" {
		s.add(condition.StandbyUnfit, warning, "the standby cannot take over: %s", why)
	} else if why := c.Standby.Summary(fitness.Unknown); why != "" {
		s.missReport(condition.StandbyUnfit, why)
	}
}

// missReport reports what is unknown about the second region. If that lasts, the region cannot be relied on, and it
// becomes a warning with the given code.
func (s subject) missReport(code, why string) {
	since := s.past.since(wire.Condition{Code: condition.ReportMissing, Cluster: s.cluster, Part: s.part}, unknown, s.now())
	if s.now().Sub(since) >= condition.RegionReportGrace || slices.ContainsFunc(s.past.reported, s.matcher(code)) {
		s.add(code, warning, "%s", why)
	} else {
		s.advise(condition.ReportMissing, unknown, why, condition.Of(code).Advice)
	}
}

func (s subject) checkMirrors(c Cluster) {
	s.in("standby").checkStandby(c)
	if c.Spec.Mirrored() && len(c.Mirrors) == 0 {
		s.in("mirror").missReport(condition.MirrorFailing, "the mirror has not reported")
	}
	allowed := condition.MaxMirrorLag
	for _, n := range c.Nodes {
		if v := n.Answer.Vitals; v != nil {
			allowed = max(allowed, 2*v.SegmentAge) // only sealed segments are copied
		}
	}
	for _, m := range c.Mirrors {
		if s.part = "the mirror to " + m.Destination; m.Incoming {
			s.part = "the mirror from the primary region"
		}
		switch lag := m.Lag(s.now()); {
		case m.Silent(s.now()):
			severity, silence := warning, s.now().Sub(m.Reported)
			if silence >= condition.MaxMirrorSilence {
				severity = critical
			}
			s.add(condition.MirrorFailing, severity, "%s has not reported for %v", s.part, silence.Round(time.Second))
		case m.Error != "":
			s.add(condition.MirrorFailing, critical, "%s is failing: %s", s.part, m.Error)
		case lag > allowed:
			s.add(condition.MirrorLagging, warning, "%s is %v behind", s.part, lag.Round(time.Second))
		}
		if m.Scrub != nil {
			lastScrub{Status: m.Scrub.Status, Of: s.part, Mirror: true}.check(s)
		}
	}
}
