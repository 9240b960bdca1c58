package health

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

func (f *fixture) loseQuorum() {
	f.Installation.Quorum, f.Installation.SeenFrom, f.Fleet = false, "a", nil
}

var _ = register([]deriveCase{
	{"read-only disk", "critical DiskReadOnly a, warning VoterDown a", func(f *fixture) {
		f.machine.Vitals.Disks[0].ReadOnly, f.machine.Serving = true, false
	}},
	{"a full disk has cost the quorum", "critical DiskSpace b, critical NoQuorum", func(f *fixture) {
		f.loseQuorum()
		f.Installation.Machines[1].Vitals.Disks[0].Free = 0
	}},
	{"the local server has exited on a full disk", "critical DiskSpace a, critical NoQuorum, warning MachineDown a", func(f *fixture) {
		f.loseQuorum()
		f.machine.Up, f.machine.Vitals, f.Installation.LocalDisks = false, nil, []wire.Disk{{Total: 1 << 40}}
	}},
})

func TestNoQuorumNamesTheDisksOfVoters(t *testing.T) {
	f := healthy()
	f.loseQuorum()
	machines := f.Installation.Machines
	machines[0].Vitals.Disks[0].Free = 0
	machines[1].Vitals.Disks[0].ReadOnly = true
	machines[2].Vitals.Disks[0].Free, machines[2].Voter = 0, false

	c := Derive(f.Facts).Where(func(c wire.Condition) bool { return c.Code == condition.NoQuorum })[0]
	if !strings.HasSuffix(c.Message, "; the disk of a is full; the disk of b is read-only") || !strings.Contains(c.Advice, "on a and b,") || strings.Contains(c.Advice, "recover") {
		t.Errorf("%+v", c)
	}
}

func TestAdviceWorksWithoutAQuorum(t *testing.T) {
	for _, quorum := range []bool{true, false} {
		f := healthy()
		f.Installation.Machines[1].Up = false
		f.machine.Vitals.CAExpiry = now.Add(day)
		if !quorum {
			f.loseQuorum()
		}
		advice := map[string]string{}
		for _, c := range Derive(f.Facts).Conditions {
			advice[c.Code] = c.Advice
		}

		removes := strings.Contains(advice[condition.MachineDown], "`redoubt server remove b`")
		waits := strings.HasPrefix(advice[condition.CertificateExpiring], "Restore etcd's quorum first.")
		if removes != quorum || waits == quorum || strings.HasPrefix(advice[condition.NoQuorum], "Restore") {
			t.Errorf("quorum %t: %q", quorum, advice)
		}
	}
}
