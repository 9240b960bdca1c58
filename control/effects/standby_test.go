package effects

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

func TestEffectsOnTheStandby(t *testing.T) {
	report := func(port int, n fitness.Node) *fitness.Report {
		return &fitness.Report{Endpoint: &fitness.Endpoint{Ports: []int{port, 7100}}, Shards: []fitness.Shard{{Nodes: []fitness.Node{n}}}}
	}
	behind := report(7000, fitness.Node{Version: "1.2.0", MaxMemory: 512 << 20})
	prepared := report(7001, fitness.Node{Version: "1.3.0", MaxMemory: 2 << 30, Cluster: true})
	for text, k := range map[string]struct {
		edit   func(*State)
		always bool
	}{
		"update shop --kms-key-arn file:/b`":  {func(s *State) { s.KMSKeyARN = "file:/b" }, true},
		"update shop --cluster-mode enabled`": {func(s *State) { s.ClusterMode = spec.ModeEnabled }, false},
		"update shop --node-memory 2GiB`":     {func(s *State) { s.NodeMemory = 2 << 30 }, false},
		"update shop --endpoint-ports 7001`":  {func(s *State) { s.EndpointPorts = []int{7001} }, false},
		"standby keeps its version":           {func(s *State) { s.EngineVersion = "1.3.0" }, false},
		"standby is resharded":                {func(s *State) { s.NumShards = 2 }, true},
		"its nodes restart too":               {func(s *State) { s.Settings["segment-age"] = "1s" }, true},
	} {
		for standby, want := range map[*fitness.Report]bool{nil: false, new(fitness.Report): true, behind: true, prepared: k.always} {
			c := unchanged()
			c.Status.ClusterEndpoint.Port = 7000
			check(t, "no change", OfStandby(c, standby), "", "")
			k.edit(&c.After)
			if got := fmt.Sprint(OfStandby(c, standby)); strings.Contains(got, text) != want {
				t.Errorf("with the standby %+v: %s, want %q: %t", standby, got, text, want)
			}
		}
	}
}

func TestStandbysKeyIsARiskOnlyIfItIsKnownToBeMissing(t *testing.T) {
	report := func(key string) *fitness.Report {
		return &fitness.Report{Shards: []fitness.Shard{{Nodes: []fitness.Node{{MasterKey: key}}}}}
	}
	c := unchanged()
	c.After.KMSKeyARN = "file:/b"
	check(t, "no key", OfStandby(c, report("")), "risk", "The standby has no key")
	check(t, "some key", OfStandby(c, report("file#1")), "change", "If you have not given it")
	check(t, "no report", OfStandby(c, new(fitness.Report)), "risk", "If you have not given it")
	c.Before.KMSKeyARN = "file:/a"
	check(t, "perhaps the former key", OfStandby(c, report("file#1")), "risk", "If you have not given it")
}
