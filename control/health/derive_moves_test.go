package health

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

func interrupted(times int) func(*fixture) {
	return func(f *fixture) {
		f.probing("bc", insight.Accepted, insight.Accepted, func(c *probe.Cluster) {
			c.Primaries[0] = probe.Result{Verdict: confirmed(insight.Accepted), Node: "primary", Interruptions: times}
		})
	}
}

var _ = register([]deriveCase{
	{"a flapping filter", "warning ConnectionsFailing shop", interrupted(3)},
	{"two lost packets", "", interrupted(2)},
})

func TestAdviceSaysWhyAPrimaryStays(t *testing.T) {
	filtered := func(f *fixture) { f.probing("abc", insight.Unreachable, insight.Down) }
	cutLink := func(f *fixture) { f.probing("b", insight.Unreachable, insight.Down) }
	noRoute := func(f *fixture) { f.primary.Vitals.StoreError, f.machine.Vitals.BucketError = "x", "x" }
	outage := func(f *fixture) { noRoute(f); f.Installation.Machines[1].Vitals.BucketError = "x" }
	off := func(f *fixture) { f.machine.Vitals.MovesOff = true }
	limit := func(f *fixture) { f.machine.Vitals.Stays = map[string]Stay{"primary": {"of a limit", FailoverAdvice}} }
	alone := func(f *fixture) { f.cluster.Nodes = f.cluster.Nodes[:1] }
	for i, c := range []struct {
		fault, cause func(*fixture)
		want         string
	}{
		{filtered, limit, "of a limit. To move it now, run `redoubt failover --cluster shop`."},
		{filtered, off, "automatic moves are off"},
		{filtered, alone, "its shard has no replica. To replace it with a node on another server, run `redoubt server drain"},
		{filtered, func(f *fixture) { f.machine.Vitals.Stays = map[string]Stay{"replica": MovesOff} }, ""},
		{cutLink, limit, "of a limit"},
		{noRoute, limit, "of a limit"},
		{noRoute, off, "automatic moves are off"},
		{outage, off, ""},
		{outage, alone, ""},
	} {
		f, got := healthy(), ""
		c.fault(f)
		c.cause(f)
		for _, found := range Derive(f.Facts).Conditions {
			_, why, _ := strings.Cut(found.Advice, "primary stays the primary, because ")
			got += why
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
