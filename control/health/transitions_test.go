package health

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// quorumFor sets for how many seconds the first machines have had a quorum. The others run an earlier version.
func (f *fixture) quorumFor(seconds ...int) *fixture {
	for i, n := range seconds {
		f.Installation.Machines[i].Vitals.Readiness = &Readiness{QuorumFor: time.Duration(n) * time.Second}
	}
	return f
}

// waiting makes machine a wait for etcd.
func (f *fixture) waiting(since time.Duration) *Machine {
	f.machine.Serving, f.machine.Problem, f.machine.Vitals.Readiness = false, "x", &Readiness{NotReadyFor: since}
	return f.machine
}

var _ = register([]deriveCase{
	{"probes from before the quorum returned", "unknown ReportMissing shop", func(f *fixture) { f.quorumFor(0, 1, 7).probing("abc", insight.NoPrimary, insight.NoPrimary) }},
	{"refusal from before the quorum returned", "unknown ReportMissing shop", func(f *fixture) { f.quorumFor(1, 1, 1).refusing(insight.Loading) }},
	{"refusal outlasts the outage", "critical WritesRefused shop", func(f *fixture) { f.quorumFor(1, 1, 8).refusing(insight.NoPrimary) }},
	{"port taken when the quorum returns", "warning EndpointDown bshop", func(f *fixture) { f.quorumFor(1, 1, 1).probing("b", insight.Down, insight.Accepted) }},
	{"one machine lacks the quorum", "warning EndpointDown ashop", func(f *fixture) { f.quorumFor(0, 60, 60).probing("a", insight.NoPrimary, insight.Accepted) }},
	{"only older servers have the quorum", "warning EndpointDown ashop", func(f *fixture) { f.quorumFor(0).probing("a", insight.NoPrimary, insight.Accepted) }},
	{"status from before the quorum returned", "warning MachineNotReady a", func(f *fixture) { f.quorumFor(0, 1, 1).waiting(time.Minute) }},

	{"voter fails without planned work", "warning VoterDown a", func(f *fixture) { f.waiting(time.Second) }},
	{"voter fails in another's restart", "warning VoterDown a", func(f *fixture) { f.waiting(time.Minute); f.Installation.Machines[1].Restarting = true }},
	{"voter dies right after its join", "warning MachineDown a", func(f *fixture) { f.silence(0); f.machine.Joining = true }},
	{"no control plane during a join", "warning NoControlPlane", func(f *fixture) { f.machine.Joining, f.Fleet.Elected = true, false }},
	{"relay of a joining server", "", func(f *fixture) { f.probing("a", insight.Down, insight.Accepted).machine.Joining = true }},
	{"thawed member", "", func(f *fixture) { f.machine.Vitals.FrozenEtcd = 7 }},
})

func TestPlannedWorkRaisesNothingAndIsNotOK(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"stopped for a restart":      func(f *fixture) { f.silence(0); f.machine.Restarting = true },
		"starting after a restart":   func(f *fixture) { f.waiting(time.Minute).Restarting = true },
		"error in another's restart": func(f *fixture) { f.waiting(time.Second); f.Installation.Machines[1].Restarting = true },
		"admitted, and not started":  func(f *fixture) { f.silence(0); f.machine.Joining, f.machine.Role = true, "worker" },
		"joining":                    func(f *fixture) { f.waiting(time.Minute).Joining = true; f.machine.Vitals = nil },
	} {
		f := healthy()
		change(f)
		h := Derive(f.Facts)
		if state, _ := h.OfMachine("a"); state != unknown || h.State != unknown || len(h.Conditions) > 0 {
			t.Errorf("%s: the machine is %s, and the installation %s: %+v", name, state, h.State, h.Conditions)
		}
	}
}

func TestFrozenMemberIsNamed(t *testing.T) {
	for code, quorum := range map[string]bool{"NoQuorum": false, "VoterDown": true} {
		f := healthy()
		f.waiting(time.Minute).Vitals.FrozenEtcd, f.Installation.Quorum = 7, quorum
		c := Derive(f.Facts).Conditions[0]
		if c.Code != code || !strings.Contains(c.Message, "member of a (process 7) is frozen") || !strings.Contains(c.Advice, "`kill -9 7` on a.") {
			t.Errorf("%+v", c)
		}
	}
}
