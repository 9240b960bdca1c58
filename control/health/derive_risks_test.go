package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/wal/level"
)

func (f *fixture) zones(zones ...string) {
	for i, zone := range zones {
		f.Installation.Machines[i].AZ = zone
	}
}

// clocks takes the errors of the machines' clocks, of which the first does the check. The bucket's is right.
func (f *fixture) clocks(wrong ...time.Duration) {
	f.Installation.SeenFrom, f.Now = "a", now.Add(wrong[0])
	for i, by := range wrong {
		m := &f.Installation.Machines[i]
		m.Clock, m.Vitals.BucketClock = &wallclock.Offset{Min: by - wrong[0], Max: by - wrong[0]}, &wallclock.Offset{Min: -by, Max: time.Second - by}
	}
}

// syncs gives each machine some equal measurements, in milliseconds.
func (f *fixture) syncs(rounds int, took ...time.Duration) {
	for i, ms := range took {
		v := f.Installation.Machines[i].Vitals
		v.EtcdHasLeader, v.Syncs = true, append(v.Syncs, slices.Repeat(Syncs{ms * time.Millisecond}, rounds)...)
	}
}

func (f *fixture) silence(machines ...int) {
	for _, i := range machines {
		m := &f.Installation.Machines[i]
		m.Up, m.Serving, m.Vitals = false, false, nil
	}
}

func (f *fixture) finalizesIn(d time.Duration) {
	f.cluster.Hold = level.Hold{Pending: level.Newest, Due: now.Add(d)}
	f.cluster.Nodes[0].Reads, f.replica.Reads = level.Newest, level.Newest
}

func (f *fixture) storeFails(d time.Duration) {
	f.cluster.Nodes[0].ObjectStorage, f.primary.Vitals.StoreError, f.primary.Vitals.StoreErrorFor = "away", "x", d
}

func (f *fixture) rebuiltWithoutMirror() {
	f.cluster.Status.DataOrigin, f.cluster.Status.Reason, f.shard.Leader, f.cluster.Nodes = spec.DataUnmirrored, "x", nil, nil
}

var _ = register([]deriveCase{
	{"three zones, or none given", "", func(f *fixture) { f.zones("a", "b", "c") }},
	{"one zone", "", func(f *fixture) { f.zones("z1", "z1", "z1") }},
	{"two voters in a zone", "warning VotersShareZone", func(f *fixture) { f.zones("z1", "z2", "z1") }},

	{"clocks within the tolerance", "", func(f *fixture) { f.clocks(0, 20*time.Second, 0) }},
	{"slow answer", "", func(f *fixture) { f.clocks(0, 0, 0); f.Installation.Machines[1].Clock.Max = time.Hour }},
	{"clock a minute ahead", "warning ClockSkew b", func(f *fixture) { f.clocks(0, time.Minute, 0) }},
	{"clock that breaks TLS", "critical ClockSkew b", func(f *fixture) { f.clocks(0, -2*time.Hour, 0); f.silence(1) }},
	{"own clock a year ahead", "critical ClockSkew a", func(f *fixture) { f.clocks(400*day, 0, 0) }},
	{"own clock breaks TLS", "critical ClockSkew a, unknown ReportMissing b, unknown ReportMissing c", func(f *fixture) { f.clocks(-2*time.Hour, 0, 0); f.silence(0, 1, 2) }},
	{"wrong clock and dead machine", "critical ClockSkew a, warning MachineDown c", func(f *fixture) { f.clocks(2*time.Hour, 0); f.silence(2) }},
	{"primary's clock behind", "critical ClockSkew shop", func(f *fixture) { f.cluster.Nodes[0].Clock.Skew = -time.Minute }},
	{"the same, and its machine is reported", "critical ClockSkew b", func(f *fixture) { f.clocks(0, -2*time.Hour, 0); f.cluster.Nodes[0].Clock.Skew = -2 * time.Hour }},
	{"replica's clock behind", "warning ClockSkew b", func(f *fixture) { f.clocks(0, -time.Minute, 0); f.replica.Clock.Skew = -time.Minute }},
	{"two wrong clocks", "warning ClockSkew b, warning ClockSkew c", func(f *fixture) { f.clocks(0, time.Minute, time.Minute) }},
	{"only the bucket as a witness", "warning ClockSkew a", func(f *fixture) { f.clocks(time.Minute); f.Now = now }},
	{"the bucket's clock", "warning ClockSkew", func(f *fixture) { f.clocks(time.Hour, time.Hour, time.Hour); f.Now = now }},

	{"slow disk", "warning DiskSlow a", func(f *fixture) { f.syncs(3, 300, 2, 2) }},
	{"briefly slow disk", "", func(f *fixture) { f.syncs(3, 2, 2, 2); f.syncs(2, 900, 2, 2) }},
	{"recovered disk", "", func(f *fixture) { f.syncs(9, 300, 2, 2); f.syncs(1, 2, 2, 2) }},
	{"slower but fast disk", "", func(f *fixture) { f.syncs(10, 40, 1, 1) }},
	{"busy shared disk", "", func(f *fixture) { f.syncs(10, 240, 90, 150) }},
	{"all disks slow", "warning DiskSlow a, warning DiskSlow b, warning DiskSlow c", func(f *fixture) { f.syncs(10, 300, 300, 300) }},
	{"slow disk holds up a peer", "warning DiskSlow a", func(f *fixture) { f.syncs(1, 300, 2, 2); f.Installation.Machines[1].Serving = false }},
	{"slow disk and dead member", "warning DiskSlow a, warning VoterDown c", func(f *fixture) { f.syncs(3, 300, 2); f.Installation.Machines[2].Serving = false }},

	{"one refused heartbeat", "", func(f *fixture) { f.machine.Vitals.HeartbeatError = "x" }},
	{"refused heartbeats", "warning HeartbeatFailing a", func(f *fixture) { f.machine.Vitals.HeartbeatFailingFor = time.Minute }},
	{"heartbeat in an outage", "critical BucketUnreachable a", func(f *fixture) {
		f.machine.Vitals.HeartbeatFailingFor, f.machine.Vitals.BucketError = time.Minute, "x"
	}},

	{"refused notification", "warning WebhookFailing a", func(f *fixture) { f.machine.Vitals.WebhookError = "x" }},

	{"node retries a request", "", func(f *fixture) { f.storeFails(time.Second) }},
	{"node's requests keep failing", "critical BucketUnreachable shop", func(f *fixture) { f.storeFails(time.Minute) }},
	{"server confirms an outage", "critical BucketUnreachable a, critical BucketUnreachable shop", func(f *fixture) { f.storeFails(time.Second); f.machine.Vitals.BucketError = "x" }},

	{"working snapshot", "", func(f *fixture) {
		f.machine.Vitals.Snapshots, f.replica.Snapshotting = []SnapshotProcess{{Idle: time.Minute}}, now.Add(-time.Hour)
	}},
	{"hung snapshot", "warning SnapshotStuck a", func(f *fixture) { f.machine.Vitals.Snapshots = []SnapshotProcess{{Idle: 2 * time.Minute}} }},
	{"endless snapshot", "warning SnapshotStuck shop", func(f *fixture) { f.cluster.Backups[0].Status = spec.Creating }},
	{"endless snapshot of a node", "warning SnapshotStuck shop", func(f *fixture) { f.replica.Snapshotting = now.Add(-day) }},

	{"rollback week", "", func(f *fixture) { f.finalizesIn(5 * day) }},
	{"end of the rollback week", "warning RollbackEnding shop", func(f *fixture) { f.finalizesIn(2 * day) }},
	{"deadline after a rollback", "", func(f *fixture) { f.finalizesIn(day); f.replica.Reads-- }},

	{"rebuilt without a mirror", "critical NoPrimary shop", (*fixture).rebuiltWithoutMirror},
})

func TestAdviceFitsTheCause(t *testing.T) {
	for want, change := range map[string]func(*fixture){
		"Finish the upgrade":      func(f *fixture) { f.replica.Answer.Vitals = nil },
		"was rolled back from v2": func(f *fixture) { f.replica.Answer.Vitals, f.cluster.Status.Upgrade.RolledBackFrom = nil, "v2" },
		"is pinned":               func(f *fixture) { f.replica.Answer.Vitals, f.cluster.Spec.UpgradePolicy = nil, spec.UpgradePinned },
		"cluster delete shop --skip-final-snapshot": (*fixture).rebuiltWithoutMirror,
		"correct the clock of a":                    func(f *fixture) { f.clocks(-time.Hour, 0, 0); f.Installation.Quorum = false },
		"repair the disk of b":                      func(f *fixture) { f.syncs(3, 2, 900, 2); f.Installation.Quorum = false },
	} {
		f := healthy()
		change(f)
		if got := Derive(f.Facts).Conditions; len(got) == 0 || !strings.Contains(got[0].Advice, want) || strings.Contains(got[0].Advice, "recover") {
			t.Errorf("want %q: %+v", want, got)
		}
	}
}

func TestResultIsCurrentByEveryMachinesClock(t *testing.T) {
	for _, wrong := range [][]time.Duration{{2 * time.Hour, 0, 0}, {0, -2 * time.Hour, 0}, {0, 0, 28 * time.Second}} {
		f := healthy()
		f.clocks(wrong...)
		h := Derive(f.Facts)
		for _, by := range wrong {
			if reader := now.Add(by); !Current(h, reader.Add(10*time.Second)) || Current(h, reader.Add(time.Minute)) {
				t.Errorf("clocks %v: a new result is %v old at %v", wrong, Age(h, reader), by)
			}
		}
	}
}
