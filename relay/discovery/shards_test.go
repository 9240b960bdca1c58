package discovery

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Nodes of other versions send this.
func TestDirectoryFormat(t *testing.T) {
	var got View
	err := json.Unmarshal([]byte(`{"cluster":{"name":"shop","id":"1","shard":2},"directory":{"topology":"t","members":{"2":["a:1"]},"removed":[0]}}`), &got)
	if err != nil || !got.equal(View{Cluster: Cluster{"shop", "1", 2}, Directory: &Directory{"t", map[int][]string{2: {"a:1"}}, []int{0}}}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestNextSharded(t *testing.T) {
	two := &Directory{Topology: "t", Members: map[int][]string{0: {"a"}, 1: {"b"}}}
	three := &Directory{Topology: "t", Members: map[int][]string{0: {"a"}, 1: {"b"}, 2: {"c"}}}
	replaced := &Directory{Topology: "t", Members: map[int][]string{0: {"a"}, 1: {"c"}}}
	one := &Directory{Topology: "t", Members: map[int][]string{0: {"a"}}, Removed: []int{1}}
	other := &Directory{Topology: "u", Members: map[int][]string{0: {"x"}, 1: {"y"}}}
	leads := func(from string, shard int, id string, d *Directory) answer {
		return answer{View: View{Cluster: Cluster{"shop", id, shard}, Leads: 1, Nodes: []string{from}, Directory: d}, from: announced(from)}
	}
	a, b, seeds := leads("a", 0, "0", two), leads("b", 1, "1", two), []address{announced("seed")}
	bank := leads("seed", 1, "9", other)
	bank.Cluster.Name = "bank"
	before := layout{}.nextSharded(seeds, []answer{leads("seed", 0, "0", two)}).nextSharded(seeds, []answer{a, b})
	for name, c := range map[string]struct {
		answers []answer
		want    string // where the ports of shards 0 to 2 lead; where shard 1's sessions continue; the watches
	}{
		"all nodes answer":                         {[]answer{a, b}, "a b -; b; a b"},
		"no node answers":                          {nil, "- - -; -; a b seed"},
		"a shard is down, and a seed is another's": {[]answer{leads("seed", 0, "0", two)}, "seed - -; -; b seed"},
		"another shard has taken its address":      {[]answer{a, leads("b", 0, "0", two)}, "b - -; -; a b seed"},
		"a namesake has taken its address":         {[]answer{a, leads("b", 1, "9", other)}, "a - -; -; a b seed"},
		"a namesake at a seed":                     {[]answer{a, leads("seed", 1, "9", other)}, "a - -; -; a b seed"},
		"another cluster at a seed":                {[]answer{bank}, "- - -; -; a b seed"},
		"an older node":                            {[]answer{leads("a", 0, "0", nil), b}, "- b -; b; a b seed"},
		"all nodes of a shard are replaced":        {[]answer{leads("a", 0, "0", replaced)}, "a - -; -; a b c seed"},
		"a shard is recovered":                     {[]answer{a, leads("b", 1, "9", two)}, "a b -; b; a b"},
		"the cluster is recovered":                 {[]answer{leads("seed", 0, "9", other)}, "seed - -; -; seed y"},
		"one node knows of a new shard":            {[]answer{a, leads("b", 1, "1", three)}, "a b -; b; a b c seed"},
		"the new shard answers":                    {[]answer{a, leads("b", 1, "1", three), leads("c", 2, "2", three)}, "a b c; b; a b c"},
		"a removed shard still answers":            {[]answer{leads("a", 0, "0", one), b}, "a a -; b; a b"},
		"a removed shard has exited":               {[]answer{leads("a", 0, "0", one)}, "a a -; closed; a"},
	} {
		l := before.nextSharded(seeds, c.answers)
		port := func(shard int) string { return cmp.Or(l.forNewClient(shard, 0).from.dial, "-") }
		session := "closed"
		if p, err := l.forSession(1); err == nil {
			session = cmp.Or(p.from.dial, "-")
		}
		var watched []string
		for _, w := range l.watched(seeds) {
			watched = append(watched, w.dial)
		}
		slices.Sort(watched)
		if got := fmt.Sprintf("%s %s %s; %s; %s", port(0), port(1), port(2), session, strings.Join(slices.Compact(watched), " ")); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
