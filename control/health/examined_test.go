package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// byHand is an examined cluster of two nodes without servers, with pointers to the parts that tests change.
type byHand struct {
	Facts
	cluster  *Cluster
	shard    *admin.ShardStatus
	a, b     *Node
	vitals   *insight.Vitals // of a, the primary
	etcd     *Etcd
	store    *Store
	log      *Log
	snapshot *Snapshot
	disk     *Directory
	clock    *Clock
	cert     *Certificate
}

func healthyByHand() *byHand {
	m := Member{URL: "m", Sync: condition.ReviewedFsync, Args: []string{"etcd", "--snapshot-count=1000", "-snapshot-catchup-entries", "500"}}
	e := &Examination{
		Etcds:        []Etcd{{Members: []Member{m, m, m}, Voters: 3, Space: etcdfence.Space{Quota: 800}, HeadLimit: 200, Lease: 1500 * time.Millisecond, Granted: 2 * time.Second}},
		Stores:       []Store{{}},
		Directories:  []Directory{{}},
		Clocks:       Clocks{{Asked: now, Answered: now, Said: now}},
		Certificates: []Certificate{{All: []Validity{{now.Add(-75 * day), now.Add(15 * day)}}}},
	}
	f, managed := Facts{Now: now, Examination: e}, healthy().cluster
	c := f.Cluster("shop")
	c.Live, c.Nodes, c.Scrubs = managed.Live, managed.Nodes, managed.Scrubs
	c.Examination = &Examination{Shards: []int{0}, Logs: []Log{{}}, Snapshots: []Snapshot{{Name: "s", Age: day, Behind: 1, MaxAge: day}}}
	c.Live.Shards[0].Leader.ID = "a"
	for i, id := range []string{"a", "b"} {
		n, v := &c.Nodes[i], c.Nodes[i].Answer.Vitals
		n.ID, n.AZ, v.DataBytes, v.SystemMemory, v.Clients, v.MaxClients, v.HeadBytes = id, id, 90, 200, 9, 1000, 50
	}
	return &byHand{
		f, c, &c.Live.Shards[0], &c.Nodes[0], &c.Nodes[1], c.Nodes[0].Answer.Vitals, &e.Etcds[0], &e.Stores[0],
		&c.Examination.Logs[0], &c.Examination.Snapshots[0], &e.Directories[0], &e.Clocks[0], &e.Certificates[0],
	}
}

func etcdArg(arg string) func(*byHand) {
	return func(d *byHand) { d.etcd.Members[1].Args = append(d.etcd.Members[1].Args, arg) }
}

func scrubbed(s scrub.Status) func(*byHand) {
	s.Interval, s.Verified = day, cmp.Or(s.Verified, now)
	return func(d *byHand) { d.cluster.Scrubs[0] = s }
}

func masterKeys(inUse []string, copies ...string) func(*byHand) {
	return func(d *byHand) { d.Examination.MasterKeys = MasterKeys{InUse: inUse, Copies: copies} }
}

var errAway = errors.New("away")

// Each fault gives exactly one condition. What only looks like a fault gives none.
var examinedCases = []struct {
	want  string // as in deriveCase
	area  condition.Area
	text  string // a part of the message and the advice
	fault func(*byHand)
}{
	{"", "", "healthy", func(d *byHand) {}},
	{"critical NoQuorum", "etcd", "etcd is unavailable", func(d *byHand) { d.etcd.Err = errAway }},
	{"warning VoterDown", "etcd", "is unreachable", func(d *byHand) { d.etcd.Members[0].Err = errAway }},
	{"critical EtcdMisconfigured", "etcd", "different etcd clusters", func(d *byHand) { d.etcd.Members[2].Cluster = 7 }},
	{"critical EtcdMembersDiffer", "etcd", "CORRUPT", func(d *byHand) { d.etcd.Members[2].Alarms = []string{"alarm:CORRUPT"} }},
	{"warning NotRedundant", "etcd", "2 of 3 voters", func(d *byHand) { d.etcd.Voters = 2 }},
	{"", "", "a dev's etcd", func(d *byHand) { d.etcd.Voters, d.etcd.Embedded, d.etcd.Members[0].Args = 1, true, nil }},
	{"warning EtcdMisconfigured", "etcd", "3 of 5", func(d *byHand) { d.etcd.Voters = 5 }},
	{"warning EtcdMisconfigured", "etcd", "no TLS", func(d *byHand) { d.etcd.Plain = []string{"m"} }},
	{"warning EtcdMisconfigured", "etcd", "too old", func(d *byHand) { d.etcd.Concerns = []string{"too old: upgrade it"} }},
	{"unknown ReportMissing", "etcd", "quota", func(d *byHand) { d.etcd.Unseen = errAway }},
	{"critical EtcdSpace", "etcd", "reached its quota", func(d *byHand) { d.etcd.Space.Full, d.etcd.Members[0].Alarms = true, []string{"alarm:NOSPACE"} }},
	{"critical EtcdSpace", "etcd", "nodes reject writes", func(d *byHand) { d.etcd.Space.InUse = 700 }},
	{"warning EtcdSpace", "etcd", "uses 401", func(d *byHand) { d.etcd.Space.InUse = 401 }},
	{"warning EtcdMisconfigured", "etcd", "does not report", func(d *byHand) { d.etcd.Space.Quota = 0 }},
	{"warning QuotaTooSmall", "etcd", "four times", func(d *byHand) { d.etcd.HeadLimit++ }},
	{"warning EtcdMisconfigured", "etcd", "leases of 8s", func(d *byHand) { d.etcd.Granted = 8 * time.Second }},
	{"critical EtcdMisconfigured", "etcd", "power failure", etcdArg("--unsafe-no-fsync")},
	{"", "", "fsync is on", etcdArg("--unsafe-no-fsync=false")},
	{"critical EtcdMisconfigured", "etcd", "limits requests to", etcdArg("--max-request-bytes=65536")},
	{"warning EtcdMisconfigured", "etcd", "gigabytes", etcdArg("--snapshot-count=10000")},
	{"unknown ReportMissing", "etcd", "settings", etcdArg("--config-file=etcd.yaml")},
	{"warning DiskSlow", "disks", "to fsync", func(d *byHand) { d.etcd.Members[0].Sync *= 2 }},
	{"unknown ReportMissing", "disks", "disk", func(d *byHand) { d.etcd.Members[0].Sync = 0 }},
	{"critical BucketUnreachable", "store", "is unavailable", func(d *byHand) { d.store.Err = errAway }},
	{"critical BucketUnsafe", "store", s3segments.ErrNoConditions.Error(), func(d *byHand) { d.store.Conditions = s3segments.ErrNoConditions }},
	{"unknown ReportMissing", "store", "conditional", func(d *byHand) { d.store.Conditions = ErrNoOwner }},
	{"warning BucketSlow", "store", "takes 2s", func(d *byHand) { d.store.Latency = 2 * time.Second }},
	{"unknown ReportMissing", "store", "not finished in time", func(d *byHand) { d.store.Conditions = context.DeadlineExceeded }},
	{"warning BucketUnsafe", "store", "write failed", func(d *byHand) { d.store.Conditions = errAway }},
	{"critical BucketUnsafe", "store", `"tidy"`, func(d *byHand) { d.store.Rules = []string{"tidy"} }},
	{"unknown ReportMissing", "store", "lifecycle", func(d *byHand) { d.store.RulesErr = errAway }},
	{"unknown ReportMissing", "store", "master key file#1 has a copy", masterKeys([]string{"file#1", "file#1", ""})},
	{"warning KeyCopyIncomplete", "store", "lacks the master key file#2", masterKeys([]string{"file#1", "file#2"}, "file#1")},
	{"", "", "a complete copy of the key", masterKeys([]string{"file#1"}, "file#0", "file#1")},
	{"", "", "a key in KMS", masterKeys([]string{"awskms:arn"})},
	{"critical NoPrimary shop", "nodes", "no primary", func(d *byHand) { d.shard.Leader, d.cluster.Nodes = nil, nil }},
	{"warning ReplicaMissing shop", "nodes", "no replica", func(d *byHand) { d.b.Role = "loading" }},
	{"unknown ReportMissing shop", "nodes", "zones of some", func(d *byHand) { d.a.AZ, d.b.AZ = "", "" }},
	{"unknown ReportMissing shop", "nodes", "zones of some", func(d *byHand) { d.b.AZ = "" }},
	{"warning NodesCrowded shop", "nodes", "--az", func(d *byHand) { d.b.AZ = "a" }},
	{"warning VersionsDiffer shop", "nodes", "versions", func(d *byHand) { d.b.Version = "2" }},
	{"warning BackupFailing shop", "snapshots", "no room", func(d *byHand) { d.b.SnapshotError = "no room" }},
	{"warning EncryptionBlocked shop", "nodes", "no key", func(d *byHand) { d.b.Encryption.Waits = "no key" }},
	{"unknown ReportMissing shop", "limits", "limits", func(d *byHand) { d.b.Answer = observer.Answer{Err: ErrLogin} }},
	{"critical BucketUnreachable shop", "store", "a cannot access", func(d *byHand) { d.vitals.StoreError = "x" }},
	{"warning ReplicaBehind shop", "nodes", "11s behind", func(d *byHand) { d.b.Answer.Vitals.Lag = 11 * time.Second }},
	{"warning LimitsUnsafe shop", "limits", "no maxmemory", func(d *byHand) { d.a.Answer.MaxMemory = 0 }},
	{"warning LimitsUnsafe shop", "limits", "kernel", func(d *byHand) { d.a.Answer.MaxMemory = 201 }},
	{"warning MemorySpace shop", "limits", "uses 91", func(d *byHand) { d.vitals.DataBytes = 91 }},
	{"critical MemorySpace shop", "limits", "rejects writes", func(d *byHand) { d.vitals.DataBytes = 100 }},
	{"", "", "a full cache", func(d *byHand) { d.vitals.DataBytes, d.vitals.Policy = 100, "allkeys-lru" }},
	{"warning ClientsNearLimit shop", "limits", "901 of", func(d *byHand) { d.vitals.Clients = 901 }},
	{"warning LimitsUnsafe shop", "limits", "only 896", func(d *byHand) { d.vitals.MaxClients = 896 }},
	{"warning HeadFilling shop", "limits", "log head", func(d *byHand) { d.vitals.HeadBytes = 51 }},
	{"critical HistoryMismatch shop", "log", "away", func(d *byHand) { d.log.Foreign = errAway }},
	{"critical LogIncomplete shop", "log", "is missing", func(d *byHand) { d.log.Missing = "entry 1" }},
	{"critical StorageDamaged shop", "log", "damaged", func(d *byHand) { d.log.Damage = []string{"x", "y"} }},
	{"critical StorageDamaged shop", "log", "the data key of shard", func(d *byHand) { d.log.DataKey = "x" }},
	{"unknown ReportMissing shop", "log", "log", func(d *byHand) { d.log.Err = errAway }},
	{"warning BackupOld shop", "snapshots", "3 days old", func(d *byHand) { d.snapshot.Age = 3 * day }},
	{"warning BackupOld shop", "snapshots", "no snapshot", func(d *byHand) { d.snapshot.Name, d.snapshot.Age = "", 3*day }},
	{"", "", "nothing written since", func(d *byHand) { d.snapshot.Age, d.snapshot.Behind = 3*day, 0 }},
	{"warning DiskSpace", "disks", "may need", func(d *byHand) { d.disk.Need = 1 }},
	{"unknown ReportMissing", "disks", "away", func(d *byHand) { d.disk.Err = errAway }},
	{"warning ClockSkew", "clocks", "2s ahead", func(d *byHand) { d.clock.Said = now.Add(2 * time.Second) }},
	{"critical ClockSkew", "clocks", "1h0m0s behind", func(d *byHand) { d.clock.Said = now.Add(-time.Hour) }},
	{"", "", "a slow answer", func(d *byHand) { d.clock.Said, d.clock.Answered = now.Add(5*time.Minute), now.Add(time.Hour) }},
	{"", "", "a coarse clock", func(d *byHand) {
		d.clock.Said, d.clock.Step = now.Add(-condition.ReviewedClockOff-time.Second), time.Second
	}},
	{"unknown ReportMissing", "clocks", "clock", func(d *byHand) { d.clock.Said = time.Time{} }},
	{"warning CertificateExpiring", "certificates", "in 13 days", func(d *byHand) { d.cert.All[0].Until = now.Add(13 * day) }},
	{"", "", "short-lived", func(d *byHand) { d.cert.All[0] = Validity{now, now.Add(day)} }},
	{"critical CertificateExpiring", "certificates", "3 days ago", func(d *byHand) { d.cert.All = append(d.cert.All, Validity{now.Add(-9 * day), now.Add(-3 * day)}) }},
	{"", "", "an old authority beside the new", func(d *byHand) {
		d.cert.All, d.cert.Authorities = append(d.cert.All, Validity{now.Add(-9 * day), now.Add(-3 * day)}), true
	}},
	{"critical CertificateInvalid", "certificates", "not valid", func(d *byHand) { d.cert.All[0].From = now.Add(day) }},
	{"critical CertificateInvalid", "certificates", "no certificate", func(d *byHand) { d.cert.All = nil }},
	{"unknown ReportMissing", "certificates", "away", func(d *byHand) { d.cert.Err = errAway }},
	{"critical EtcdMembersDiffer", "etcd", etcdhash.Remedy, func(d *byHand) { d.etcd.Hashes = etcdhash.ErrDiffer }},
	{"critical EtcdUnavailable", "etcd", "b (shard 1): etcd is", func(d *byHand) { d.etcd.Err, d.etcd.Additional = errAway, &admin.Etcd{Name: "b", Shards: []int{1}} }},
	{"warning ReshardingUnfinished", "etcd", "draining", func(d *byHand) { d.etcd.Additional = &admin.Etcd{Name: "b", Shards: []int{1}, Draining: true} }},
	{"critical EtcdSpace shop", "etcd", "alarm disarm", func(d *byHand) { d.cluster.Live.EtcdSpace = &admin.SpaceStatus{Full: true} }},
	{"critical BucketUnreachable shop", "store", "--store", func(d *byHand) { d.cluster.Live.SnapshotsError = "x" }},
	{"critical LogIncomplete shop", "log", "lost part", func(d *byHand) { d.shard.Missing = &admin.Loss{} }},
	{"warning ClusterOpen shop", "nodes", "as user default", func(d *byHand) {
		d.cluster.Examination.Users = userrules.Users{"default": "nopass on +@all", "shop": "#00 on", "former": "nopass off"}
	}},
	{"warning DefaultUserUnusable shop", "nodes", "not in the cluster's ACL", func(d *byHand) {
		d.cluster.Examination.Users = userrules.Users{"default": userrules.ForAlias("shop")}
	}},
	{"warning ShardNotStarted shop", "nodes", "no shard 1", func(d *byHand) { d.cluster.Examination.Absent = []int{1} }},
	{"critical HistoryMismatch shop", "etcd", "recover --all", func(d *byHand) { d.cluster.Examination.Absent, d.cluster.NeedsRecovery = []int{1}, []string{"x"} }},
	{"warning LimitsUnsafe shop", "limits", "after a failover", func(d *byHand) { d.b.Answer.MaxMemory = 50 }},
	{"unknown ReportMissing shop", "nodes", "earlier version", func(d *byHand) { d.b.Answer.Vitals = nil }},
	{"", "", "one dialect", func(d *byHand) { d.a.Dialect.Valkey, d.b.Dialect.Valkey = true, true }},
	{"warning DialectMismatch shop", "nodes", "node b has module-dialect valkey, and node a does not", func(d *byHand) { d.b.Dialect.Valkey = true }},
	{"warning DialectMismatch shop", "nodes", "to node b, which follows Redis", func(d *byHand) { d.b.Dialect.Mismatch = true }},
	{"", "", "full encryption", func(d *byHand) { d.b.Encryption.MasterKey, d.b.Encryption.Snapshots = "k", true }},
	{"warning SnapshotsUnencrypted shop", "snapshots", "is off on b Set --encrypt-snapshots", func(d *byHand) { d.b.Encryption.MasterKey = "k" }},
	{"warning SnapshotsUnencrypted shop", "snapshots", "is off on a, b", func(d *byHand) { d.a.Encryption.MasterKey, d.b.Encryption.MasterKey = "k", "k" }},
	{"warning ScrubOverdue shop", "store", "denied", scrubbed(scrub.Status{Verified: now, Error: "denied"})},
	{"warning ScrubOverdue shop", "store", "overdue", scrubbed(scrub.Status{Verified: now.Add(-3 * day)})},
	{"warning StorageDamaged shop", "store", "is damaged", scrubbed(scrub.Status{Damage: []damage.Finding{{}}})},
	{"critical StorageDamaged shop", "store", "is damaged", scrubbed(scrub.Status{Damage: []damage.Finding{{Critical: true}}})},
	{"warning StorageDamaged shop", "store", "depend on it " + checkUnreadable, scrubbed(scrub.Status{Damage: []damage.Finding{{Unreadable: true}}})},
	{"critical StorageDamaged shop", "store", "--from-node ADDRESS` with the primary's address. " + checkUnreadable, scrubbed(scrub.Status{Damage: []damage.Finding{{Unreadable: true, Critical: true}}})},
	{"critical MirrorFailing shop", "store", "denied", func(d *byHand) { d.cluster.Mirrors = []mirror.Status{{Reported: now, Error: "denied"}} }},
	{"warning MirrorFailing shop", "store", "--forget", func(d *byHand) { d.cluster.Mirrors = []mirror.Status{{Reported: now.Add(-time.Minute)}} }},
}

var _ = register(func() (cases []deriveCase) {
	for _, c := range examinedCases {
		if c.want != "" {
			cases = append(cases, deriveCase{"by hand: " + c.text, c.want, func(f *fixture) {
				d := healthyByHand()
				c.fault(d)
				f.Facts = d.Facts
			}})
		}
	}
	return cases
}())

func failedChecks(f Facts) []Check {
	return slices.DeleteFunc(Explain(f), func(c Check) bool { return c.Severity == wire.SeverityOK })
}

func TestExplain(t *testing.T) {
	for _, c := range examinedCases {
		d := healthyByHand()
		c.fault(d)
		got, derived := failedChecks(d.Facts), Derive(d.Facts).Conditions
		if c.want == "" && len(got) == 0 {
			continue
		}
		if len(got) != 1 || len(derived) != 1 || got[0].Code != derived[0].Code || got[0].Severity != derived[0].Severity ||
			got[0].Area != c.area || !strings.Contains(got[0].Message+" "+got[0].Advice, c.text) {
			t.Errorf("want %s in %s with %q, got %+v", c.want, c.area, c.text, got)
		}
	}
}

// Every case of TestDerive is repeated without the servers and the control plane.
func TestAdviceByHandNeedsNoServer(t *testing.T) {
	unfit := regexp.MustCompile(`redoubt[ -](server|cluster|event|host)|parameter.group|[Tt]he control plane`)
	for _, c := range deriveCases {
		f := healthy()
		if c.change(f); f.Unmanaged == nil {
			f.Facts = Facts{Now: f.Now}
			own := f.Cluster("shop")
			own.Err, own.Live, own.Nodes, own.Scrubs, own.Mirrors = f.cluster.Err, f.cluster.Live, f.cluster.Nodes, f.cluster.Scrubs, f.cluster.Mirrors
		}
		for _, found := range Derive(f.Facts).Conditions {
			if unfit.MatchString(found.Advice) {
				t.Errorf("%s: %s: %s", c.name, found.Code, found.Advice)
			}
		}
	}
}

func TestAdviceForAControlPlaneWithoutServers(t *testing.T) {
	d := healthyByHand()
	d.b.Encryption.MasterKey, d.store.Err, d.cluster.Unmanaged, d.cluster.Status.ObservedVersion = "k", errAway, false, 1
	d.Fleet, d.Unmanaged = &Fleet{Elected: true, Clusters: []Cluster{*d.cluster}}, nil
	got := fmt.Sprint(failedChecks(d.Facts))
	for _, want := range []string{"cluster update shop --encrypt-snapshots", "cluster update shop --defaults-version", "--store-endpoint"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}

func TestWhatFailsIsNotAlsoOK(t *testing.T) {
	for line, fault := range map[string]func(*byHand){
		"a is the primary": func(d *byHand) { d.b.Role = "loading" },
		"a uses":           func(d *byHand) { d.vitals.DataBytes = 100 },
		"b uses":           func(d *byHand) { d.b.Answer.Busy = true },
		"of a quota":       func(d *byHand) { d.etcd.Space.Full = true },
	} {
		d := healthyByHand()
		passes := func() bool {
			return slices.ContainsFunc(Explain(d.Facts), func(c Check) bool { return c.Severity == wire.SeverityOK && strings.Contains(c.Message, line) })
		}
		before := passes()
		if fault(d); !before || passes() {
			t.Errorf("%q: ok before the fault: %t, and after it: %t", line, before, passes())
		}
	}
}
