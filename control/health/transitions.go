package health

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// The transitions of an installation, during which some reports are no sign of a fault. Each has a time limit, and
// makes the state unknown instead of ok.

// inTransition reports whether a machine is restarting or joining on request. A new machine is added to etcd only once
// it answers, so from then on its silence is a failure.
func (m Machine) inTransition() bool {
	return m.Restarting || m.Joining && (m.Up || m.Role == "worker")
}

// excuses reports whether planned work explains why a machine is not ready. That includes a brief error on another
// machine, whose request went to the member that was stopping.
func (in Installation) excuses(m Machine) bool {
	brief := m.Up && m.Vitals != nil && m.Vitals.Readiness != nil && m.Vitals.Readiness.NotReadyFor < condition.RefusalGrace
	return m.inTransition() || brief && m.Problem != "" && slices.ContainsFunc(in.Machines, Machine.inTransition)
}

// quorumIsNew reports whether no server has had etcd's quorum for long enough that its reports describe the time after
// the outage. One server that is cut off, or has just started, does not make it so.
func quorumIsNew(machines []Machine) (isNew bool) {
	for _, m := range machines {
		switch known := m.Vitals != nil && m.Vitals.Readiness != nil; {
		case known && m.Vitals.Readiness.QuorumFor < condition.RefusalGrace:
			isNew = true
		case known, m.Serving:
			return false
		}
	}
	return isNew
}

// leftByOutage reports whether a failure is one that the loss of etcd's quorum causes, and has had no time to end.
func (s subject) leftByOutage(v insight.Verdict) bool {
	return (v.Outcome == insight.NoPrimary || v.Outcome == insight.Loading || v.Outcome == insight.Unreachable) && quorumIsNew(s.machines)
}

// awaitProbes is reported in place of such a failure.
func (s subject) awaitProbes() {
	if s = s.in("probes"); !s.found(condition.ReportMissing) {
		s.unchecked("etcd's quorum has just returned, and it is not known yet whether clients can write", "Check again in a few seconds.")
	}
}
