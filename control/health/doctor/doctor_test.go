package doctor

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestReportOmitsOnlyRepetitions(t *testing.T) {
	check := func(code string, severity wire.Severity, cluster, text string) health.Check {
		return health.Check{Condition: wire.Condition{Code: code, Severity: severity, Cluster: cluster, Message: text}, Examined: text != "reported"}
	}
	var got []string
	for _, f := range reportOf([]health.Check{
		check(condition.EtcdSpace, wire.SeverityWarning, "", "reported"),
		check(condition.EtcdSpace, wire.SeverityWarning, "", "the same"),
		check(condition.EtcdSpace, wire.SeverityCritical, "", "worse"),
		check(condition.EtcdSpace, wire.SeverityWarning, "shop", "another etcd"),
		check(condition.EtcdMembersDiffer, wire.SeverityCritical, "", "reported"),
		check(condition.EtcdMembersDiffer, wire.SeverityCritical, "", "the hashes"),
	}) {
		got = append(got, f.Text)
	}
	if want := []string{"reported", "worse", "another etcd", "reported", "the hashes"}; !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
