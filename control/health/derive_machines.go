package health

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

func (s subject) checkInstallation(in Installation, fleet *Fleet) {
	causes := findCauses(in)
	switch {
	case in.Unreported:
		s.in("machines").advise(condition.ReportMissing, unknown, "no server has recently reported on the machines", "Run `redoubt status` on a server.")
	case in.DataLost:
		s.add(condition.EtcdDataLost, critical, "most voters have lost etcd's data, so all clusters reject writes")
	case !in.Quorum:
		s.reportNoQuorum(in, causes)
	case in.Recovering:
		s.add(condition.RecoveryUnfinished, critical, "etcd was replaced, and the clusters are not recovered yet")
	default:
		s.checkVoterCount(in.voters())
	}
	if in.Pending != "" {
		s.add(condition.ChangeUnfinished, warning, "%s", in.Pending)
	}
	if fleet != nil {
		s.checkQuota(in.Machines, fleet.Clusters)
	}
	s.checkZones(in.Machines)
	s.checkBucketClock(causes.skews[""])
	correction := in.correction()
	for _, m := range in.Machines {
		before := len(s.health.Conditions)
		s.machine = m.Name
		s.checkCauses(m, causes)
		s.checkPresence(m, in, fleet, causes)
		if m.Up {
			s.checkReport(m, in.Quorum)
			s.checkLinks(m, in, causes)
			s.checkNodePorts(m, fleet)
		} else {
			s.checkDisks(in.disksOf(m))
		}
		if m.State = wire.StateOf(s.health.Conditions[before:]); m.Vitals != nil {
			m.Disks = m.Vitals.Disks
		}
		if m.State == wire.SeverityOK && in.excuses(m) && (m.Problem != "" || m.Vitals == nil || m.Voter && !m.Serving) {
			m.State = unknown
		}
		if m.Clock != nil {
			m.ClockOffset = int64(m.Clock.From(wallclock.Offset{Min: correction, Max: correction}).Certain() / time.Second)
		}
		s.health.Machines = append(s.health.Machines, m.MachineHealth)
	}
}

func (in Installation) voters() (n int) {
	for _, m := range in.Machines {
		if m.Voter {
			n++
		}
	}
	return n
}

// reportNoQuorum names the frozen members, because their servers answer, and look like all others.
func (s subject) reportNoQuorum(in Installation, c causes) {
	message := "server " + in.SeenFrom + " reaches no quorum of etcd, without which clusters reject writes and cannot be checked"
	advice := c.quorumAdvice(in.Machines)
	if frozen := slices.DeleteFunc(slices.Clone(in.Machines), func(m Machine) bool { return !m.frozenVoter() }); len(frozen) > 0 {
		for _, m := range frozen {
			message += "; " + m.describeFrozen()
		}
		advice = "Leave the nodes running. " + frozenAdvice(frozen...)
	}
	if faults, repair := in.describeUnwritableVoters(); faults != "" {
		message += "; " + faults
		advice = repair
	}
	s.advise(condition.NoQuorum, critical, message, advice)
}

func (m Machine) frozenVoter() bool {
	return m.Voter && !m.Serving && m.Vitals != nil && m.Vitals.FrozenEtcd != 0
}

func (m Machine) describeFrozen() string {
	return fmt.Sprintf("the etcd member of %s (process %d) is frozen", m.Name, m.Vitals.FrozenEtcd)
}

func frozenAdvice(frozen ...Machine) string {
	var commands []string
	for _, m := range frozen {
		commands = append(commands, fmt.Sprintf("`kill -9 %d` on %s", m.Vitals.FrozenEtcd, m.Name))
	}
	return "Check for a disk that hangs, and for a lack of memory or CPU time. Then run " + enumerate(commands) + ". A server restarts its member, which keeps its data."
}

// checkQuota compares the smallest quota with the log heads, which all fill up in an outage of the bucket.
func (s subject) checkQuota(machines []Machine, clusters []Cluster) {
	heads, quota := int64(0), int64(math.MaxInt64)
	for _, m := range machines {
		if m.Vitals != nil && m.Vitals.EtcdQuota > 0 {
			quota = min(quota, m.Vitals.EtcdQuota)
		}
	}
	for _, c := range clusters {
		limits := map[int]int64{}
		for _, n := range c.Nodes {
			if cmp.Or(c.Live.Etcds.Of(n.Shard).Name, etcdset.Main) == etcdset.Main {
				limits[n.Shard] = max(limits[n.Shard], n.Answer.HeadLimit)
			}
		}
		for _, limit := range limits {
			heads += limit
		}
	}
	s.checkHeadLimits(quota, heads)
}

// checkPresence reports a machine that does not play its part, unless that is planned, or its cause is reported.
func (s subject) checkPresence(m Machine, in Installation, fleet *Fleet, c causes) {
	risk, quorum := "", in.Quorum
	if m.Voter && quorum && in.voters() >= condition.RedundantVoters {
		risk = ", and writes stop if another voter fails"
	}
	switch {
	case in.excuses(m), c.breaksTLS(m.Name), m.heldUp() && len(c.slowDisks) > 0:
	case !m.Up && m.Clock != nil && c.breaksTLS(in.SeenFrom):
		s.advise(condition.ReportMissing, unknown, fmt.Sprintf("server %s is running, but cannot be checked from %s, whose clock is wrong", m.Name, in.SeenFrom), "Run `redoubt status` on {machine}.")
	case !m.Up && !quorum:
		s.advise(condition.MachineDown, warning, fmt.Sprintf("%s %s does not answer at %s", m.Role, m.Name, m.Address), startWithoutQuorum)
	case !m.Up:
		s.add(condition.MachineDown, warning, "%s %s does not answer at %s%s", m.Role, m.Name, m.Address, risk)
	case m.frozenVoter():
		s.advise(condition.VoterDown, warning, m.describeFrozen()+risk, frozenAdvice(m))
	case m.Voter && quorum && !m.Serving && (m.Problem == "" || !quorumIsNew(in.Machines)):
		s.add(condition.VoterDown, warning, "the etcd member of %s does not vote%s: %s", m.Name, risk, m.Problem)
	case m.Problem != "":
		s.add(condition.MachineNotReady, warning, "server %s is not ready: %s", m.Name, m.Problem)
	case fleet != nil && fleet.Err == nil && fleet.Hosts[m.Name].ID == "":
		s.add(condition.AgentDown, warning, "the agent of %s is not registered, so its nodes are not restarted", m.Name)
	}
}

func (s subject) checkReport(m Machine, quorum bool) {
	s.in("certificates").checkExpiry(m.Certificates, condition.CertificateMargin, "Run `redoubt server renew {machine}`, which prints why the renewal fails.")
	switch v := m.Vitals; {
	case m.inTransition() && (v == nil || !v.BucketChecked):
	case v == nil:
		s.advise(condition.ReportMissing, unknown, fmt.Sprintf("server %s is starting or runs an earlier version, and has not reported its disks", m.Name),
			"If that lasts, install this version on it, and run `redoubt server restart {machine}`.")
	case v.Age > MaxAge:
		s.advise(condition.ReportMissing, unknown, fmt.Sprintf("server %s last measured its disks %v ago", m.Name, v.Age.Round(time.Second)), "Look for a disk that hangs on {machine}.")
	default:
		s.checkVitals(*v)
		s.checkJobs(*v, quorum)
	}
}

func (s subject) checkVitals(v Vitals) {
	s.checkDisks(v.Disks)
	if v.NoTempSpace {
		s.in("temporary files").add(condition.DiskSpace, warning, "%s refuses the temporary files of snapshots, mirrors and imports, because only its disk's reserve is free", s.machine)
	}
	s.checkEtcdSpace("etcd on "+s.machine, etcdfence.Space{InUse: v.EtcdInUse, Quota: v.EtcdQuota, Full: v.EtcdFull})
	if v.BucketError != "" {
		s.add(condition.BucketUnreachable, critical, "server %s cannot read the bucket: %s", s.machine, v.BucketError)
	} else if !v.BucketChecked {
		s.in("bucket").add(condition.ReportMissing, unknown, "server %s has not checked the bucket yet", s.machine)
	}
	if earlier := slices.IndexFunc(s.past.reported, s.isServersOutage); earlier >= 0 && v.BucketError == "" {
		s.awaitLogChecks(s.past.reported[earlier])
	}
	if v.WebhookError != "" {
		s.add(condition.WebhookFailing, warning, "server %s cannot deliver notifications to the webhook: %s", s.machine, v.WebhookError)
	}
	s.in("CAs").checkExpiry(v.CAExpiry, condition.CAMargin, "Run `redoubt server rotate ca`.")
}

func (s subject) checkExpiry(expiry time.Time, margin time.Duration, advice string) {
	text := fmt.Sprintf("the %s of %s are valid only until %s", s.part, s.machine, expiry.UTC().Format(time.DateOnly))
	switch left := expiry.Sub(s.now()); {
	case expiry.IsZero():
		s.add(condition.ReportMissing, unknown, "server %s cannot read its %s", s.machine, s.part)
	case left <= 0:
		s.advise(condition.CertificateExpiring, critical, text, advice)
	case left < margin:
		s.advise(condition.CertificateExpiring, warning, text, advice)
	}
}
