package placement

import (
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

func TestCheckRoom(t *testing.T) {
	// A word is a host with room for two nodes. It has a node of the cluster (n), of another one (o), or one that is
	// stopping (s). It may be draining (D) or gone (G).
	for _, c := range []struct {
		hosts                    string
		replicas, shards, memory int
		restart, fits            bool
	}{
		{"n", 0, 1, 1, true, true},
		{"no", 0, 1, 1, true, false},
		{"no", 0, 1, 1, false, true},
		{"ns", 0, 1, 1, true, true},
		{"nn", 0, 1, 1, true, true},
		{"no o", 0, 1, 1, true, true},
		{"nD D", 0, 1, 1, true, false},
		{"no no", 1, 1, 1, true, true},
		{"nD n", 1, 1, 1, true, false},
		{"nG n", 1, 1, 1, true, true},
		{"n n", 1, 1, 2, true, true},
		{"no n -", 1, 1, 2, true, true},
		{"no no -", 1, 1, 2, true, false},
		{"n oo", 1, 1, 1, false, false},
		{"n", 0, 2, 1, false, true},
		{"n", 0, 3, 1, false, false},
	} {
		o := fleet.Overview{Hosts: map[string]fleet.Host{}, Assigned: map[string]map[string]fleet.Assignment{}}
		for i, word := range strings.Fields(c.hosts) {
			id := string(rune('a' + i))
			if o.Assigned[id] = map[string]fleet.Assignment{}; !strings.Contains(word, "G") {
				o.Hosts[id] = fleet.Host{ID: id, Memory: 2, FirstPort: 1, LastPort: 9, Engines: []string{"v1"}, Draining: strings.Contains(word, "D")}
			}
			for j, letter := range strings.Trim(word, "DG-") {
				a := fleet.Assignment{Cluster: string(letter), Node: id + word[:j], Goal: fleet.Run, Memory: 1}
				if letter == 's' {
					a.Goal = fleet.Stop
				}
				o.Assigned[id][a.Node] = a
			}
		}
		err := CheckRoom(o, &spec.Cluster{Name: "n", EngineVersion: "v1", NumReplicasPerShard: c.replicas, NumShards: c.shards, NodeMemory: bytesize.Size(c.memory)}, c.restart)
		if absent := AbsentHosts(o, "n"); errors.Is(err, ErrNoRoom) == c.fits || len(absent) != strings.Count(c.hosts, "G") {
			t.Errorf("%+v: %v; absent: %v", c, err, absent)
		}
	}
}
