package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// checkZones reports a zone whose loss takes etcd's quorum with it. A machine without a zone is its own, and an
// installation within one zone has not set out to survive its loss.
func (s subject) checkZones(machines []Machine) {
	voters, total := map[string][]string{}, 0
	for _, m := range machines {
		if m.Voter {
			voters[m.AZ], total = append(voters[m.AZ], m.Name), total+1
		}
	}
	if total < condition.RedundantVoters || !slices.ContainsFunc(machines, func(m Machine) bool { return m.AZ != machines[0].AZ }) {
		return
	}
	for _, zone := range slices.Sorted(maps.Keys(voters)) {
		if names := voters[zone]; 2*len(names) >= total {
			s.in("zone "+zone).add(condition.VotersShareZone, warning, "the voters %s are in zone %s, so writes stop if that zone fails", enumerate(names), zone)
		}
	}
}

// enumerate returns "a, b and c".
func enumerate(names []string) string {
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// causes are the faults of one machine that show as symptoms on others. The maps are by machine.
type causes struct {
	skews     map[string]wallclock.Skew // "" is the bucket
	slowDisks map[string]string         // the evidence
}

func findCauses(in Installation) causes {
	c, clocks := causes{map[string]wallclock.Skew{}, map[string]string{}}, in.Clocks()
	for _, clock := range clocks {
		c.skews[clock.Name] = wallclock.SkewOf(clock.Offset, clocks)
	}
	// One measurement is enough to explain a symptom that would otherwise be blamed on the wrong machine.
	rounds := condition.SlowSyncRounds
	if slices.ContainsFunc(in.Machines, Machine.heldUp) {
		rounds = 1
	}
	for _, m := range in.Machines {
		own := m.syncs()
		if took := own.Sustained(condition.VerySlowSyncRounds); took >= condition.VerySlowSync {
			c.slowDisks[m.Name] = took.Round(time.Millisecond).String()
		}
		for _, peer := range in.Machines {
			if own.SlowerThan(peer.syncs(), rounds) {
				c.slowDisks[m.Name] = fmt.Sprintf("%v, compared with %v on %s", own.Sustained(rounds).Round(time.Millisecond), peer.syncs().Sustained(1).Round(100*time.Microsecond), peer.Name)
			}
		}
	}
	return c
}

func (m Machine) syncs() Syncs {
	if m.Vitals == nil || m.Vitals.Age > MaxAge {
		return nil
	}
	return m.Vitals.Syncs
}

// heldUp reports whether a voter's requests to etcd time out, although its member runs and has a leader.
func (m Machine) heldUp() bool {
	return m.Voter && !m.Serving && !m.inTransition() && m.Vitals != nil && m.Vitals.EtcdHasLeader
}

// breaksTLS reports whether a machine's clock is so wrong that it and the others may reject each other's certificates.
func (c causes) breaksTLS(machine string) bool {
	return c.skews[machine].By.Abs() >= condition.ClockFarOff
}

// quorumAdvice keeps an operator from recovering an etcd that has lost nothing.
func (c causes) quorumAdvice(machines []Machine) string {
	for _, m := range machines {
		if c.breaksTLS(m.Name) {
			return "Leave the nodes running. First correct the clock of " + m.Name + ", because servers reject each other's certificates while it is wrong."
		} else if c.slowDisks[m.Name] != "" && !slices.ContainsFunc(machines, func(m Machine) bool { return m.Voter && !m.Up }) {
			return "Leave the nodes running. First repair the disk of " + m.Name + ", which makes requests to etcd time out."
		}
	}
	return condition.Of(condition.NoQuorum).Advice
}

func describeSkew(s wallclock.Skew) string {
	var names []string
	for _, name := range s.Witnesses {
		names = append(names, cmp.Or(name, "the bucket"))
	}
	way, by := "ahead of", s.By.Abs().Round(time.Second)
	if s.By < 0 {
		way = "behind"
	}
	if by >= condition.ClockFarOff {
		by = by.Round(time.Minute)
	}
	return fmt.Sprintf("%v %s %s", by, way, enumerate(names))
}

func (s subject) checkBucketClock(skew wallclock.Skew) {
	if skew.By != 0 {
		s.in("bucket").advise(condition.ClockSkew, warning, "the bucket's clock is "+describeSkew(skew),
			"Run `timedatectl` on the servers, and check their source of time. If they are right, correct the clock of the object store.")
	}
}

func (s subject) checkCauses(m Machine, c causes) {
	switch skew := c.skews[m.Name]; {
	case c.breaksTLS(m.Name):
		s.add(condition.ClockSkew, critical, "the clock of %s is %s, so keys may expire at the wrong time there, and certificates may be rejected", m.Name, describeSkew(skew))
	case skew.By != 0:
		s.add(condition.ClockSkew, warning, "the clock of %s is %s, so keys may expire at the wrong time there", m.Name, describeSkew(skew))
	}
	if took := c.slowDisks[m.Name]; took != "" {
		s.add(condition.DiskSlow, warning, "etcd's disk on %s is slow: an fsync takes %s", m.Name, took)
	} else if m.Vitals != nil && m.Vitals.SlowSyncsFor >= condition.SlowFsyncGrace {
		s.add(condition.DiskSlow, warning, "etcd's disk on %s is slow: the 99th percentile of its fsync times is above %v", m.Name, condition.SlowFsync)
	}
}

// checkPrimaryClock reports a primary whose clock is behind, because it does not hand over by itself.
func (s subject) checkPrimaryClock(n Node) {
	if n.Clock.Skew < 0 && !s.reports(critical, condition.ClockSkew) {
		s.advise(condition.ClockSkew, critical, fmt.Sprintf("%s, and it is the primary of %s, so a failover may expire keys early", n.ClockProblem(), s.part),
			"Run `timedatectl set-ntp true` on the machine of "+n.ID+", and check that it reaches its time server. Avoid failovers until then.")
	}
}

// checkJobs covers a machine's background work. It all needs the bucket, whose outage has its own condition.
func (s subject) checkJobs(v Vitals, quorum bool) {
	if v.BucketError != "" || !quorum {
		return
	}
	if v.HeartbeatFailingFor >= condition.HeartbeatGrace {
		s.add(condition.HeartbeatFailing, warning, "server %s cannot write the heartbeat, which protects the installation from a takeover: %s", s.machine, v.HeartbeatError)
	}
	for _, p := range v.Snapshots {
		if p.Idle >= condition.SnapshotIdle {
			s.in(fmt.Sprint("process ", p.PID)).advise(condition.SnapshotStuck, warning,
				fmt.Sprintf("the snapshot process of cluster %s on %s has done no work for %v", p.Cluster, s.machine, p.Idle.Round(time.Second)),
				fmt.Sprintf("Run `kill -9 %d` on {machine}. The control plane then tries again.", p.PID))
		}
	}
}

// checkSnapshotTimes finds what checkJobs cannot: a process that is busy for ever, or that no server watches.
func (s subject) checkSnapshotTimes(c Cluster) {
	var longest time.Duration
	began := func(t time.Time) {
		if !t.IsZero() {
			longest = max(longest, s.now().Sub(t))
		}
	}
	for _, b := range c.Backups {
		if b.Status == spec.Creating && b.Reason == "" { // one with a reason is BackupFailing
			began(b.CreatedAt)
		}
	}
	for _, n := range c.Nodes {
		began(n.Snapshotting)
	}
	if longest >= condition.SnapshotLongest {
		s.add(condition.SnapshotStuck, warning, "a snapshot is unfinished after %d hours", longest/time.Hour)
	}
}

func (s subject) checkRollback(c Cluster) {
	// An earlier version leaves the deadline in etcd when the cluster returns to it.
	if slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Reads < c.Hold.Pending }) {
		return
	}
	if h := c.Hold; h.Pending > h.Promised() && h.Due.Sub(s.now()) < condition.RollbackNotice {
		s.add(condition.RollbackEnding, warning, "the upgrade is finalized automatically at %s UTC, and the cluster cannot return to %s after that",
			h.Due.UTC().Format("2006-01-02 15:04"), cmp.Or(c.Status.Upgrade.PreviousEngineVersion, "the previous version"))
	}
}

// olderNodeAdvice is for a node that is too old to report. The operator may have chosen its version.
func olderNodeAdvice(c Cluster) string {
	const until = ". Until you upgrade it, run `redoubt doctor` to check it."
	switch from := c.Status.Upgrade.RolledBackFrom; {
	case from != "":
		return "That is expected, because the cluster was rolled back from " + from + until
	case c.Spec.UpgradePolicy == spec.UpgradePinned:
		return "That is expected, because the cluster is pinned to its version" + until
	}
	return "Finish the upgrade. `redoubt cluster show {cluster}` shows each node's version."
}

func (c Cluster) unmirrored() bool {
	return c.ShouldServe() && c.Status.DataOrigin == spec.DataUnmirrored
}

// reportUnmirrored replaces all checks of a cluster that a rebuild from mirrors has left without data.
func (s subject) reportUnmirrored(c Cluster) {
	advice := "To start again without the data, run "
	if c.Spec.Protected() {
		advice += "`redoubt cluster update {cluster} --deletion-protection=false`, then "
	}
	advice += "`redoubt cluster delete {cluster} --skip-final-snapshot --wait`"
	if c.Spec.Mirrored() { // a rebuild keeps the mirror store only of a cluster that was paired
		advice += ". Its other region may have the data. To follow that region, mirror it to this installation's bucket, add its bucket here as a mirror store, " +
			"and run `redoubt standby create --cluster {cluster} --mirror-store NAME`."
	} else {
		advice += fmt.Sprintf(", and `redoubt cluster create {cluster} --acl-name %s` with its other settings.", c.Spec.ACLName)
	}
	s.advise(condition.NoPrimary, critical, "the cluster has no data here, because it had no mirror when the installation was rebuilt from this bucket", advice)
}
