package health

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

func markA(mark spec.Unfitness) func(*fixture) {
	return func(f *fixture) { f.Fleet.Hosts["a"] = spec.Host{ID: "a", FirstEndpointPort: 1, Unfit: &mark} }
}

func placeNodes(f *fixture, primary, replica string) {
	f.cluster.Processes = []Process{
		{Assignment: fleet.Assignment{Node: "primary"}, Machine: primary},
		{Assignment: fleet.Assignment{Node: "replica"}, Machine: replica},
	}
}

// cutFromB has a, which has run for some time, not answer b.
func cutFromB(running, silent time.Duration) func(*fixture) {
	return func(f *fixture) {
		f.machine.Vitals.Probes = &probe.Report{Running: running}
		f.Installation.Machines[1].Vitals.Unreached = map[string]time.Duration{"a": silent}
	}
}

var _ = register([]deriveCase{
	{"filtered node ports", "warning NodePortsFiltered a", markA(spec.Unfitness{Unreachable: "x"})},
	{"a cut between followers", "warning MachineDown a", cutFromB(time.Hour, condition.LinkGrace)},
	{"a brief cut", "", cutFromB(time.Hour, condition.LinkGrace-1)},
	{"the silence was a restart", "", cutFromB(condition.LinkGrace-1, time.Hour)},
})

func TestFragility(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"healthy":           {func(*fixture) {}, ""},
		"an unfit replica":  {markA(spec.Unfitness{NoBucket: "a has no bucket"}), "depends on one server, because a is unfit (a has no bucket)"},
		"it loads":          {func(f *fixture) { f.replica.Role = "loading" }, "no loaded replica"},
		"it is quarantined": {func(f *fixture) { f.replica.Repair.Quarantine = "x" }, "no loaded replica"},
		"on one machine":    {func(f *fixture) { f.cluster.Processes[1].Machine = "b" }, "no loaded replica"},
		"none is wanted":    {func(f *fixture) { f.cluster.Spec.NumReplicasPerShard, f.replica.Role = 0, "" }, ""},
		"unreadable":        {func(f *fixture) { f.cluster.Err = errFailed }, "cannot be read"},
		"a cut link":        {cutFromB(time.Hour, time.Hour), "a does not answer b"},
	} {
		f := healthy()
		placeNodes(f, "b", "a")
		c.change(f)
		if got := Fragility(f.Facts); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFragilityNamesEveryShard(t *testing.T) {
	f := healthy()
	placeNodes(f, "b", "a")
	markA(spec.Unfitness{Unreachable: "a filter"})(f)
	cart := *f.cluster
	cart.Spec.Name = "cart"
	cart.Live = &admin.Status{Shards: []admin.ShardStatus{{Shard: 0}, {Shard: 1}, {Shard: 2}}} // only the first has nodes
	f.Fleet.Clusters = append(f.Fleet.Clusters, cart)

	const want = "shard 0 of cart and shard 0 of shop depend on one server, because a is unfit (a filter); " +
		"shards 1 and 2 of cart have no loaded replica on another server. See `redoubt status`."
	if got := Fragility(f.Facts); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFilteredReplicaShowsInItsCluster(t *testing.T) {
	f := healthy()
	markA(spec.Unfitness{Unreachable: "a filter"})(f)
	placeNodes(f, "b", "c")
	if state, conditions := Derive(f.Facts).OfCluster("shop"); state != wire.SeverityOK {
		t.Errorf("without a node on the filtered server: %s, %v", state, conditions)
	}

	placeNodes(f, "b", "a")
	state, conditions := Derive(f.Facts).OfCluster("shop")
	if state != warning || len(conditions) != 1 {
		t.Fatalf("got %s, %v", state, conditions)
	}
	if c := conditions[0]; c.Code != condition.NodePortsFiltered || !strings.Contains(c.Message, "a filter") || !strings.Contains(c.Advice, "firewall of a.") {
		t.Errorf("got %+v", c)
	}
}
