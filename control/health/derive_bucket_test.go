package health

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// afterOutage makes the last check report the primary's outage, which a successful request has ended since.
func (f *fixture) afterOutage() *fixture {
	f.primary.Vitals.StoreError = "x"
	f.lasting(time.Minute)
	f.primary.Vitals.StoreError = ""
	return f
}

// afterServersOutage is afterOutage for one that no node has noticed.
func (f *fixture) afterServersOutage() *fixture {
	f.machine.Vitals.BucketError = "x"
	f.lasting(time.Minute)
	f.machine.Vitals.BucketError = ""
	return f
}

var _ = register([]deriveCase{
	{"only reads succeed", "critical BucketUnreachable shop", func(f *fixture) { f.afterOutage().shard.SealedAt = now.Add(-30 * time.Second) }},
	{"requests fail again", "critical BucketUnreachable shop", func(f *fixture) { f.afterOutage().storeFails(time.Second) }},
	{"uploads fail between reads", "critical BucketUnreachable shop", func(f *fixture) { f.storeFails(time.Second); f.shard.SealedAt = now.Add(-30 * time.Second) }},
	{"bucket is back", "", func(f *fixture) { f.afterOutage() }},
	{"bucket is back, log unchecked", "critical BucketUnreachable shop", func(f *fixture) { f.afterOutage().primary.Vitals.SinceLogCheck = time.Hour }},
	{"bucket is back, log checked", "", func(f *fixture) { f.afterOutage().primary.Vitals.SinceLogCheck = time.Second }},
	{"bucket is back empty", "critical LogIncomplete shop", func(f *fixture) {
		f.afterOutage().primary.Vitals.SinceLogCheck, f.primary.Vitals.MissingEntries = time.Second, 1
	}},
	{"only a server saw the outage, log unchecked", "critical BucketUnreachable a", func(f *fixture) { f.afterServersOutage().primary.Vitals.SinceLogCheck = time.Hour }},
	{"only a server saw the outage, log checked", "", func(f *fixture) { f.afterServersOutage().primary.Vitals.SinceLogCheck = time.Second }},
	{"old check without an outage", "", func(f *fixture) { f.primary.Vitals.SinceLogCheck = time.Hour }},
	{"requested check is late", "unknown ReportMissing shop", func(f *fixture) { f.cluster.LateLogChecks = []string{"primary"} }},
	{"requested check is late after a loss", "critical LogIncomplete shop", func(f *fixture) {
		f.cluster.LateLogChecks, f.primary.Vitals.MissingEntries = []string{"primary"}, 1
	}},
	{"only status has seen the loss", "critical LogIncomplete shop", func(f *fixture) {
		f.AddBucketFindings(&admin.Status{Cluster: "shop", Shards: []admin.ShardStatus{{Missing: &admin.Loss{}}}})
	}},
	{"only status has seen the outage", "critical BucketUnreachable shop", func(f *fixture) {
		f.AddBucketFindings(&admin.Status{Cluster: "shop", SnapshotsError: "x"})
	}},
	{"unacknowledged gap", "warning LogGap shop", func(f *fixture) { f.shard.Gap = &etcdfence.Gap{First: 1, Last: 2, Found: now} }},
	{"bucket is back, with short segments", "", func(f *fixture) {
		f.afterOutage().shard.SealedAt, f.primary.Vitals.SegmentAge = now.Add(-3*time.Second), time.Second
	}},
	{"outdated registration", "", func(f *fixture) { f.replica.ObjectStorage = "away" }},
	{"older node's outage", "critical BucketUnreachable shop, unknown ReportMissing shop", func(f *fixture) { f.replica.ObjectStorage, f.replica.Answer.Vitals = "away", nil }},
	{"lifecycle rule", "critical BucketUnsafe shop", func(f *fixture) {
		for _, m := range f.Installation.Machines[1:] {
			m.Vitals.HarmfulRules = map[string][]string{"shop": {"expire"}, "deleted": {"other"}}
		}
	}},
})

func TestMessagesOmitTheDetailsOfRequests(t *testing.T) {
	for _, c := range []struct{ err, want string }{
		{"timed out\nhttps response error StatusCode: 0, RequestID: , HostID: , canceled\n", "timed out: canceled"},
		{"StatusCode: 403, RequestID: X4L, HostID: I2+b/o=, api error AccessDenied", "StatusCode: 403, api error AccessDenied"},
		{"Denied. (the credentials are from /a/aws-credentials: store credentials there)", "Denied."},
		{"Denied. (the credentials are from /own/file: store credentials there)", "Denied. (the credentials are from /own/file: store credentials there)"},
		{"It failed.\nTry again", "It failed. Try again"},
	} {
		f := healthy()
		f.cluster.Status.Reason = c.err
		if got := Derive(f.Facts).Conditions[0].Message; got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
