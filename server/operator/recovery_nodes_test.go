package operator

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestRecoveryReplacesOneNodeOfEachLostShard(t *testing.T) {
	o := fleet.Overview{Hosts: map[string]fleet.Host{"d": {}}, Assigned: map[string]map[string]fleet.Assignment{"a": {}, "b": {}, "c": {}, "d": {}}}
	for shard, nodes := range []string{"a0 b0", "a1 c1", "a2 d2"} {
		for node := range strings.FieldsSeq(nodes) {
			o.Assigned[node[:1]][node] = fleet.Assignment{Cluster: "shop", Shard: shard, Node: node, Goal: fleet.Run, Generation: 3}
		}
	}
	o.Assigned["c"]["c0"] = fleet.Assignment{Cluster: "shop", Node: "c0", Goal: fleet.Stop}
	for silent, want := range map[string]string{"": "", "a": "", "a b": "a0", "a b c": "a0 a1", "a d": ""} {
		var got []string
		for _, c := range lostNodes(o, strings.Fields(silent)) {
			if got = append(got, c.Node); c.Assign.Goal != fleet.Stop || c.Assign.Generation != 4 {
				t.Errorf("%+v does not stop the node", c.Assign)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("without %q: got %q, want %q", silent, got, want)
		}
	}
}
