package health

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// fixture is three machines and a busy cluster, with pointers to the parts that tests change.
type fixture struct {
	Facts
	machine *Machine
	cluster *Cluster
	shard   *admin.ShardStatus
	primary *observer.Answer
	replica *Node
}

func healthy() *fixture {
	later := now.Add(365 * day)
	in, fleet := &Installation{Quorum: true}, &Fleet{Elected: true, Hosts: map[string]spec.Host{}}
	for _, name := range []string{"a", "b", "c"} {
		fleet.Hosts[name] = spec.Host{ID: name, FirstEndpointPort: 1}
		in.Machines = append(in.Machines, Machine{
			MachineHealth: wire.MachineHealth{Name: name, Certificates: later}, Up: true, Voter: true, Serving: true,
			Vitals: &Vitals{Disks: []wire.Disk{{Free: 9 << 30, Total: 1 << 40}}, EtcdQuota: 400, BucketChecked: true, CAExpiry: later},
		})
	}
	node := func(role string) Node {
		return Node{etcdfence.NodeInfo{ID: role, Role: role}, observer.Answer{Report: insight.Report{
			MaxMemory: 100, HeadLimit: 100, Samples: []insight.Sample{{HeadBytes: 1}, {Time: 20_000, HeadBytes: 1}, {Time: 40_000, HeadBytes: 1}},
			Vitals: &insight.Vitals{Time: now, Policy: "noeviction", SegmentAge: 10 * time.Second},
		}}}
	}
	fleet.Clusters = []Cluster{{
		Spec:         spec.Cluster{Name: "shop", NumReplicasPerShard: 1, SnapshotRetentionLimit: 1, MirrorStore: "other"},
		Status:       spec.ClusterStatus{Status: spec.Available, ObservedVersion: 1},
		Backups:      []spec.SnapshotStatus{{Status: spec.Failed, CreatedAt: now.Add(-day)}, {Status: spec.Available, CreatedAt: now.Add(-time.Hour)}},
		Certificates: []Certificate{{All: []Validity{{Until: later}}}},
		Live:         &admin.Status{Shards: []admin.ShardStatus{{Leader: &admin.LeaderStatus{Primary: admin.Primary{ID: "primary"}}, HeadEntries: 1, SealedAt: now}}},
		Nodes:        []Node{node("primary"), node("replica")},
		Scrubs:       map[int]scrub.Status{0: {Verified: now}},
		Mirrors:      []mirror.Status{{Reported: now, AsOf: now}},
	}}
	c := &fleet.Clusters[0]
	return &fixture{Facts{Now: now, Installation: in, Fleet: fleet}, &in.Machines[0], c, &c.Live.Shards[0], &c.Nodes[0].Answer, &c.Nodes[1]}
}

// deriveCase changes a healthy installation. want lists the conditions, each as "severity code machinecluster".
type deriveCase struct {
	name, want string
	change     func(*fixture)
}

var deriveCases []deriveCase

// register adds cases to TestDerive, from the declaration of a variable in any test file.
func register(cases []deriveCase) bool {
	deriveCases = append(deriveCases, cases...)
	return true
}

var errFailed = errors.New("x")

var _ = register([]deriveCase{
	{"healthy", "", func(f *fixture) {}},
	{"no report", "unknown ReportMissing", func(f *fixture) { f.Installation = &Installation{Unreported: true} }},
	{"no quorum", "critical NoQuorum", func(f *fixture) { f.Installation.Quorum, f.Fleet = false, nil }},
	{"lost etcd", "critical EtcdDataLost", func(f *fixture) { f.Installation.Quorum, f.Installation.DataLost = false, true }},
	{"recovery", "critical RecoveryUnfinished", func(f *fixture) { f.Installation.Recovering = true }},
	{"rotation", "warning ChangeUnfinished", func(f *fixture) { f.Installation.Pending = "x" }},
	{"two voters", "warning NotRedundant", func(f *fixture) { f.machine.Voter = false }},
	{"dead voter", "warning MachineDown a", func(f *fixture) { f.machine.Up = false }},
	{"dead member", "warning VoterDown a", func(f *fixture) { f.machine.Serving = false }},
	{"waiting", "warning MachineNotReady a", func(f *fixture) { f.machine.Problem = "x" }},
	{"no relay for a new cluster", "warning EndpointDown ashop", func(f *fixture) { f.Fleet.Hosts["a"] = spec.Host{ID: "a"} }},
	{"dead agent", "warning AgentDown a", func(f *fixture) { delete(f.Fleet.Hosts, "a") }},
	{"halted", "critical ControlPlaneHalted", func(f *fixture) { f.Fleet.Control.Halted = "why" }},
	{"corrupt member", "critical EtcdMembersDiffer", func(f *fixture) { f.Fleet.Control.Differing = []string{"main"} }},
	{"no control plane", "warning NoControlPlane", func(f *fixture) { f.Fleet.Elected = false }},
	{"older server", "unknown ReportMissing a", func(f *fixture) { f.machine.Vitals = nil }},
	{"old measurement", "unknown ReportMissing a", func(f *fixture) { f.machine.Vitals.Age = time.Minute }},
	{"unreadable disk", "unknown ReportMissing a", func(f *fixture) { f.machine.Vitals.Disks[0].Error = "x" }},
	{"full disk", "critical DiskSpace a", func(f *fixture) { f.machine.Vitals.Disks[0].Free = 1 << 20 }},
	{"low disk", "warning DiskSpace a", func(f *fixture) { f.machine.Vitals.Disks[0].Free = 5 << 30 }},
	{"rare slow syncs", "warning DiskSlow a", func(f *fixture) { f.machine.Vitals.SlowSyncsFor = condition.SlowFsyncGrace }},
	{"one stall", "", func(f *fixture) { f.machine.Vitals.SlowSyncsFor = condition.SlowFsyncWindow }},
	{"only the reserve", "warning DiskSpace a", func(f *fixture) { f.machine.Vitals.NoTempSpace = true }},
	{"full etcd", "critical EtcdSpace a", func(f *fixture) { f.machine.Vitals.EtcdFull = true }},
	{"filling etcd", "warning EtcdSpace a", func(f *fixture) { f.machine.Vitals.EtcdInUse = 201 }},
	{"heads add up", "warning QuotaTooSmall", func(f *fixture) { f.Fleet.Clusters = append(f.Fleet.Clusters, *f.cluster) }},
	{"no bucket", "critical BucketUnreachable a", func(f *fixture) { f.machine.Vitals.BucketError = "x" }},
	{"unchecked bucket", "unknown ReportMissing a", func(f *fixture) { f.machine.Vitals.BucketChecked = false }},
	{"expired", "critical CertificateExpiring a", func(f *fixture) { f.machine.Certificates = now }},
	{"old CA", "warning CertificateExpiring a", func(f *fixture) { f.machine.Vitals.CAExpiry = now.Add(30 * day) }},
	{"unreadable fleet", "unknown ReportMissing", func(f *fixture) { f.Fleet = &Fleet{Err: errFailed} }},
	{"unreadable cluster", "unknown ReportMissing shop", func(f *fixture) { f.cluster.Err = errFailed }},
	{"no primary", "critical NoPrimary shop", func(f *fixture) { f.shard.Leader = nil }},
	{"shard without slots", "", func(f *fixture) { f.shard.Leader, f.shard.Membership = nil, &admin.Membership{} }},
	{"unowned slots", "critical SlotsUnserved shop", func(f *fixture) { f.cluster.Live.Unowned.Add(1) }},
	{"other etcd", "critical EtcdUnavailable shop", func(f *fixture) { f.shard.EtcdError = "x" }},
	{"loading", "warning ReplicaMissing shop", func(f *fixture) { f.replica.Role = "loading" }},
	{"lag", "warning ReplicaBehind shop", func(f *fixture) { f.replica.Answer.Vitals.Lag = time.Minute }},
	{"move mismatch", "critical MoveMismatch shop", func(f *fixture) { f.primary.Vitals.DifferingSlots = 1 }},
	{"old move mismatch", "", func(f *fixture) { f.primary.Vitals.DifferingSlots, f.primary.Vitals.SinceMoveMismatch = 1, time.Hour }},
	{"silent node", "unknown ReportMissing shop", func(f *fixture) { f.replica.Answer = observer.Answer{Err: errFailed} }},
	{"older node", "unknown ReportMissing shop", func(f *fixture) { f.primary.Vitals = nil }},
	{"quarantine", "critical NodeQuarantined shop, warning ReplicaMissing shop", func(f *fixture) { f.replica.Repair.Quarantine = "x" }},
	{"script", "critical ScriptBlocksNode shop", func(f *fixture) { f.replica.SlowScript.Name = "x" }},
	{"switching", "critical WritesStopped shop", func(f *fixture) { f.cluster.Nodes[0].WriteStop.Until = now }},
	{"switched", "critical WritesStopped shop", func(f *fixture) { f.cluster.Nodes[0].WriteStop.Target = "x:1" }},
	{"no data key", "warning EncryptionBlocked shop", func(f *fixture) { f.replica.Encryption.Waits = "x" }},
	{"blocked", "warning ChangeBlocked shop", func(f *fixture) { f.cluster.Status.Reason = "x" }},
	{"full memory", "critical MemorySpace shop", func(f *fixture) { f.primary.Vitals.DataBytes = 100 }},
	{"full cache", "", func(f *fixture) { f.primary.Vitals.DataBytes, f.primary.Vitals.Policy = 100, "allkeys-lru" }},
	{"revoked keys", "critical BucketUnreachable shop", func(f *fixture) { f.primary.Vitals.StoreError = "x" }},
	{"not sealing", "critical SealingStalled shop", func(f *fixture) { f.shard.SealedAt = now.Add(-day) }},
	{"primary was frozen", "", func(f *fixture) { f.shard.SealedAt, f.primary.Samples[1].Time = now.Add(-day), 1000 }},
	{"write after idling", "", func(f *fixture) { f.shard.SealedAt, f.primary.Samples[0].HeadBytes = now.Add(-day), 0 }},
	{"long segments", "", func(f *fixture) { f.shard.SealedAt, f.primary.Vitals.SegmentAge = now.Add(-day), time.Minute }},
	{"burst", "warning HeadFilling shop", func(f *fixture) { f.primary.Vitals.HeadBytes = 51; f.lasting(time.Minute) }},
	{"large head", "critical HeadFilling shop", func(f *fixture) { f.primary.Vitals.HeadBytes = 51; f.lasting(2 * time.Minute) }},
	{"filling memory", "warning MemorySpace shop", func(f *fixture) { f.primary.Vitals.DataBytes = 91 }},
	{"damaged history", "warning StorageDamaged shop", func(f *fixture) { f.cluster.Scrubs[0] = scrub.Status{Damage: []damage.Finding{{}}} }},
	{"lost segment", "critical LogIncomplete shop", func(f *fixture) { f.primary.Vitals.MissingEntries = 1 }},
	{"difference", "critical MemoryDiffers shop", func(f *fixture) { f.shard.Memory = &admin.MemoryStatus{Difference: "x", Do: "y"} }},
	{"not verified", "warning VerificationOverdue shop", func(f *fixture) { f.shard.Memory = &admin.MemoryStatus{Overdue: true} }},
	{"damage", "critical StorageDamaged shop", func(f *fixture) { f.cluster.Scrubs[0] = scrub.Status{Damage: []damage.Finding{{Critical: true}, {}}} }},
	{"failed scrub", "warning ScrubOverdue shop", func(f *fixture) { f.cluster.Scrubs[0] = scrub.Status{Error: "x"} }},
	{"failed backup", "warning BackupFailing shop", func(f *fixture) { f.cluster.Backups[0].CreatedAt = now }},
	{"no backup", "warning BackupOld shop", func(f *fixture) { f.cluster.Backups = nil }},
	{"no mirror", "unknown ReportMissing shop", func(f *fixture) { f.cluster.Mirrors = nil }},
	{"silent mirror", "warning MirrorFailing shop", func(f *fixture) { f.cluster.Mirrors[0].Reported = now.Add(-time.Minute) }},
	{"dead mirror", "critical MirrorFailing shop", func(f *fixture) { f.cluster.Mirrors[0].Reported = now.Add(-condition.MaxMirrorSilence) }},
	{"failing mirror", "critical MirrorFailing shop", func(f *fixture) { f.cluster.Mirrors[0].Error = "x" }},
	{"slow mirror", "warning MirrorLagging shop", func(f *fixture) { f.cluster.Mirrors[0].AsOf = now.Add(-time.Minute) }},
	{"unfit standby", "warning StandbyUnfit shop", func(f *fixture) { f.cluster.Standby = fitness.Findings{{Severity: fitness.Unfit, Message: "x"}} }},
	{"unchecked standby", "unknown ReportMissing shop", func(f *fixture) { f.cluster.Standby = fitness.Findings{{Severity: fitness.Unknown, Message: "x"}} }},
	{"standby stays unchecked", "warning StandbyUnfit shop", func(f *fixture) {
		f.cluster.Standby = fitness.Findings{{Severity: fitness.Unknown, Message: "x"}}
		f.lasting(condition.RegionReportGrace)
		f.lasting(0) // it does not fall back
	}},
	{"mirror never reports", "warning MirrorFailing shop", func(f *fixture) { f.cluster.Mirrors = nil; f.lasting(condition.RegionReportGrace) }},
	{"stalled standby", "warning StandbyStalled shop", func(f *fixture) { f.primary.Vitals.StandbyError = "x" }},
	{"not renewed", "warning CertificateExpiring shop", func(f *fixture) { f.cluster.Certificates[0].All[0].Until = now.Add(day) }},
})

// lasting makes the facts so far begin some time ago. Without it, no level waits for its duration.
func (f *fixture) lasting(d time.Duration) {
	f.Pending = []wire.Condition{}
	f.Follow(Derive(f.Facts))
	for _, conditions := range [][]wire.Condition{f.Previous, f.Pending} {
		for i := range conditions {
			conditions[i].Since = f.Now.Add(-d)
		}
	}
}

func TestDerive(t *testing.T) {
	seen := map[[2]string]bool{}
	for _, c := range deriveCases {
		f := healthy()
		c.change(f)
		h := Derive(f.Facts)
		var got []string
		for _, found := range h.Conditions {
			got, seen[[2]string{found.Code, string(found.Severity)}] = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s%s", found.Severity, found.Code, found.Machine, found.Cluster))), true
			if found.Advice == "" || strings.ContainsAny(found.Message+found.Advice, "{%") || found.Runbook == "" {
				t.Errorf("%s: %+v", c.name, found)
			}
			if !condition.Of(found.Code).Has(condition.Severity(found.Severity)) {
				t.Errorf("%s: the row of %s lacks the severity %s", c.name, found.Code, found.Severity)
			}
		}
		if strings.Join(got, ", ") != c.want || !strings.HasPrefix(cmp.Or(c.want, "ok"), string(h.State)) {
			t.Errorf("%s: %s %q, want %q", c.name, h.State, got, c.want)
		}
		if state, _ := h.OfCluster("shop"); (c.want == "" || strings.HasSuffix(c.want, " shop")) && state != h.State {
			t.Errorf("%s: the cluster is %s", c.name, state)
		}
		if state, _ := h.OfMachine("a"); (c.want == "" || strings.HasSuffix(c.want, " a")) && state != h.State {
			t.Errorf("%s: the machine is %s", c.name, state)
		}
	}
	for _, row := range condition.Rows() {
		for _, level := range row.Levels {
			if !seen[[2]string{row.Code, string(level.Severity)}] {
				t.Errorf("no case gives %s %s", level.Severity, row.Code)
			}
		}
	}
}

func TestConditionKeepsItsStart(t *testing.T) {
	f := healthy()
	f.machine.Up = false
	f.Previous = Derive(f.Facts).Conditions
	f.Now, f.Installation.Machines[1].Up = now.Add(time.Second), false
	if got := Derive(f.Facts).Conditions; len(got) != 2 || !got[0].Since.Equal(now) || !got[1].Since.Equal(f.Now) {
		t.Errorf("%+v", got)
	}
}

func TestFailedCreationAdvisesANewOne(t *testing.T) {
	f := healthy()
	f.cluster.Status = spec.ClusterStatus{Status: spec.CreateFailed, Reason: "x"}
	if c := Derive(f.Facts).Conditions[0]; !strings.Contains(c.Advice, "`redoubt cluster delete shop --wait`") {
		t.Errorf("%+v", c)
	}
}

func TestKeyThatWaitsForOfflineNodesNeedsNoAction(t *testing.T) {
	gone := keyring.Peer{ID: "gone", OfflineUntil: now}
	for wait, peers := range map[bool][]keyring.Peer{true: {gone, gone}, false: {gone, {ID: "running"}}} {
		f := healthy()
		f.replica.Encryption.Waits = keyring.Decide(keyring.State{MasterKey: "new", Peers: peers}).Waits
		if c := Derive(f.Facts).Conditions[0]; strings.HasPrefix(c.Advice, "Wait") != wait {
			t.Errorf("%+v", c)
		}
	}
}

func TestKeyThatTheStandbyLacksIsToBeAddedThere(t *testing.T) {
	report := func(key string) *fitness.Report {
		return &fitness.Report{Time: now, Shards: []fitness.Shard{{Nodes: []fitness.Node{{ID: "n", MasterKey: key}}}}}
	}
	f := healthy()
	f.cluster.Spec.KMSKeyARN = "file:/key"
	f.cluster.Nodes[0].Encryption.Waits = fitness.Check(report("new"), report(""), now).Blocking(fitness.RotateKey)
	if c := Derive(f.Facts).Conditions[0]; !strings.Contains(c.Advice, "standby's region, run `redoubt cluster update shop --kms-key-arn file:/key --wait`") {
		t.Errorf("%+v", c)
	}
}

func TestClearTextDespiteAKeyIsReported(t *testing.T) {
	for want, cases := range map[bool][]etcdfence.NodeEncryption{
		true:  {{}, {MasterKey: "k", Waits: "x"}},
		false: {{MasterKey: "k", Holds: 1, Writes: 1}, {MasterKey: "k", Holds: 1, Writes: 1, Waits: "x"}},
	} {
		for _, e := range cases {
			f := healthy()
			f.cluster.Spec.KMSKeyARN = "file:/key"
			f.cluster.Nodes[0].Encryption = e
			if got := fmt.Sprint(Derive(f.Facts).Conditions); strings.Contains(got, "writes in clear text") != want {
				t.Errorf("%+v: %s", e, got)
			}
		}
	}
}

func TestOnlyADataKeyThatExistsIsToBeMoved(t *testing.T) {
	for version, moved := range map[string]bool{"": false, "1": true} {
		f := healthy()
		f.cluster.Scrubs[0] = scrub.Status{Damage: []damage.Finding{{Kind: damage.DataKey, Critical: true, Version: version}}}
		if c := Derive(f.Facts).Conditions[0]; strings.Contains(c.Advice, "Move") != moved {
			t.Errorf("version %q: %s", version, c.Advice)
		}
	}
}

func TestOneReplicaIsSingular(t *testing.T) {
	f := healthy()
	f.cluster.Nodes = f.cluster.Nodes[:1]
	if c := Derive(f.Facts).Conditions[0]; !strings.HasSuffix(c.Message, "has 0 of 1 replica") {
		t.Error(c.Message)
	}
}
