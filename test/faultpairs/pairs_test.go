package faultpairs

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/roster"
)

const knownFile = "testdata/known.txt"

var prune = flag.Bool("prune", false, "delete the lines of "+knownFile+" that no longer fail")

// A layout is a healthy installation. Its machines are named a, b and so on, and a is etcd's leader and has the primary.
type layout struct {
	name     string
	zones    string // one character for each machine
	replicas int
}

var (
	three       = layout{"3 servers", "123", 1}
	twoReplicas = layout{"3 servers, 2 replicas", "123", 2}
	four        = layout{"4 servers in 3 zones", "1213", 1} // the vote of c has moved to d
	five        = layout{"5 servers", "12345", 1}

	layouts = []layout{three, twoReplicas, four, five}
)

// build founds an installation, joins one machine at a time, and creates the cluster. The real decisions choose the
// voters and place the nodes.
func (l layout) build(t *testing.T) *world {
	t.Helper()
	w := &world{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), lastMember: 1}
	for i, zone := range l.zones {
		name := string(rune('a' + i))
		m := machine{Machine: roster.Machine{ID: name, Name: name, Address: fmt.Sprint("192.0.2.", i+1), AZ: "z" + string(zone), EtcdPort: 2379}, fsync: goodDisk}
		if i == 0 {
			m.member, m.data = roster.Member{ID: 1, RaftURL: m.RaftURL(), Started: true}, 1
		}
		w.machines = append(w.machines, m)
		w.settle(nil)
	}

	w.cluster = spec.Cluster{Name: clusterName, NumShards: 1, NumReplicasPerShard: l.replicas, NodeMemory: 1 << 30, EngineVersion: version}
	w.status = spec.ClusterStatus{Status: spec.Available, ObservedVersion: 1, EngineVersion: version}
	if !w.settle(nil) || !w.writes() || w.leader != 0 || w.primaryNode().machine != 0 {
		t.Fatalf("%s: the installation has not come up as described: %q", l.name, w.events)
	}
	return w.clone()
}

// enumerate returns the events of each failure, by its line in knownFile. A pair is not blamed for a failure that one
// of its faults causes alone.
func enumerate(name string, healthy *world) (found map[string][]string, scenarios int) {
	found = map[string][]string{}
	faults := faultsOf(healthy)
	after, alone := make([]*world, len(faults)), make([][]failure, len(faults))
	for i, f := range faults {
		after[i] = healthy.suffer(f)
		alone[i] = after[i].failures()
		scenarios++
		for _, failure := range alone[i] {
			found[fmt.Sprintf("%s: %s: %s", name, f.name, failure)] = after[i].events
		}
	}

	for i, first := range faults {
		for j, second := range faults {
			if i == j {
				continue
			}
			w := after[i].suffer(second)
			scenarios++
			for _, failure := range w.failures() {
				if !slices.Contains(alone[i], failure) && !slices.Contains(alone[j], failure) {
					line := fmt.Sprintf("%s: %s, then %s: %s", name, first.name, second.name, failure)
					found[line] = slices.Concat(after[i].events, []string{second.name}, w.events)
				}
			}
		}
	}
	return found, scenarios
}

// TestEveryPairOfFaults fails for a failure that is not known, and for a known one that is gone.
func TestEveryPairOfFaults(t *testing.T) {
	found := map[string][]string{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, l := range layouts {
		healthy := l.build(t)
		all.Go(func() {
			failures, scenarios := enumerate(l.name, healthy)
			t.Logf("%s: %d scenarios, %d failures", l.name, scenarios, len(failures))
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(found, failures)
		})
	}
	all.Wait()

	text, err := os.ReadFile(knownFile)
	if err != nil {
		t.Fatal(err)
	}
	var kept strings.Builder
	for line := range strings.Lines(string(text)) {
		known := strings.TrimSpace(line)
		_, fails := found[known]
		delete(found, known)
		if fails || known == "" || known[0] == '#' {
			kept.WriteString(line)
		} else if !*prune {
			t.Errorf("no longer fails, so delete it from %s, or run this test with -prune:\n%s", knownFile, known)
		}
	}
	for _, line := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("a new failure:\n%s\nevents: %s", line, strings.Join(found[line], "; "))
	}

	if *prune {
		if err := os.WriteFile(knownFile, []byte(kept.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestHealthyInstallations keeps the enumeration from passing because health or `server ls` never approves of anything.
func TestHealthyInstallations(t *testing.T) {
	for _, l := range layouts {
		w := l.build(t)
		if failures := w.failures(); len(failures) > 0 || !w.survivesAnyLoss() {
			t.Errorf("%s: failures: %v; survives any loss: %v", l.name, failures, w.survivesAnyLoss())
		}
		for i, m := range w.machines {
			if h := w.healthOn(i); h.State != wire.SeverityOK || !w.saysRedundant(i) {
				t.Errorf("%s, on %s: redundant: %v; health: %+v", l.name, m.Name, w.saysRedundant(i), h.Conditions)
			}
		}
	}
}

// TestModelMatchesTheManual compares the model with what docs/operating/automatic-moves.md and the runbooks say of real
// faults. It also shows that each kind of decision is reached.
func TestModelMatchesTheManual(t *testing.T) {
	for _, c := range []struct {
		layout
		fault     string
		events    string // those that must happen, in this order; "" if none may
		condition string // on the last machine
	}{
		{three, "power a", "etcd elects b; the nodes elect the one on b; a node loads on c", "MachineDown"},
		{three, "filter a", "the primary moves to b; the replicas leave a; a node loads on c", "NodePortsFiltered"},
		{three, "bucket a", "the primary moves to b; the replicas leave a; a node loads on c", "BucketUnreachable"},
		{three, "bucket everywhere", "", "BucketUnreachable"},
		{three, "cut a-c", "the primary moves to b", "MachineDown"},
		{three, "cut b-c", "", "MachineDown"},
		{three, "cut a-b", "the relay on b has its port closed: true", "VoterDown"},
		{twoReplicas, "cut a-b", "the primary moves to c", "VoterDown"},
		{three, "slow a", "etcd's leader moves to b", "DiskSlow"},
		{three, "slow b", "", "DiskSlow"},
		{three, "wipe b", "remove member b; add learner b; promote b", ""},
	} {
		w := c.build(t)
		faults := faultsOf(w)
		w = w.suffer(faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == c.fault })])

		wanted := strings.Split(c.events, "; ")
		seen := slices.DeleteFunc(slices.Clone(w.events), func(e string) bool { return c.events != "" && !slices.Contains(wanted, e) })
		if strings.Join(seen, "; ") != c.events {
			t.Errorf("%s, %s: got %q, want %q", c.name, c.fault, w.events, c.events)
		}

		h := w.healthOn(len(w.machines) - 1)
		named := slices.ContainsFunc(h.Conditions, func(found wire.Condition) bool { return found.Code == c.condition })
		if c.condition != "" && !named || c.condition == "" && h.State != wire.SeverityOK {
			t.Errorf("%s, %s: health has %+v, want %q", c.name, c.fault, h.Conditions, c.condition)
		}
	}
}
