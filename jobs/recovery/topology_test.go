package recovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// sealed is a shard with claims of the form "SLOTS SHARD GENERATION". One that ends in "released" is also a move in that phase.
func sealed(t *testing.T, shard int, claims ...string) evidence {
	var all, moves []string
	for _, c := range claims {
		f := strings.Fields(c)
		all = append(all, fmt.Sprintf(`{"slots":%q,"shard":%s,"generation":%s}`, f[0], f[1], f[2]))
		if len(f) > 3 {
			moves = append(moves, fmt.Sprintf(`{"slots":%q,"source":%d,"target":%s,"generation":%s,"phase":%q}`, f[0], shard, f[1], f[2], f[3]))
		}
	}
	st, err := migration.Parse(fmt.Appendf(nil, `{"shard":%d,"claims":[%s],"moves":[%s]}`, shard, strings.Join(all, ","), strings.Join(moves, ",")))
	if err != nil {
		t.Fatal(err)
	}
	return evidence{state: st}
}

func TestRebuildTopology(t *testing.T) {
	type shards = map[int]evidence
	for name, c := range map[string]struct {
		shards shards
		want   string // each shard's state and initial slots, or the error
	}{
		"independent databases":       {shards{0: {}, 1: {}}, ""},
		"one of two has sealed":       {shards{1: sealed(t, 1, "8192-16383 1 1")}, "0 active 0-8191;1 active 8192-16383;"},
		"a new shard has no slots":    {shards{0: sealed(t, 0, "0-16383 0 1"), 1: sealed(t, 1)}, "0 active 0-16383;"},
		"only the release is sealed":  {shards{0: sealed(t, 0, "0-16383 1 2 released")}, "0 active 0-16383;1 active ;"},
		"only the acquire is sealed":  {shards{0: {}, 1: sealed(t, 1, "0-16383 1 2")}, "0 active 0-16383;1 active ;"},
		"both are sealed":             {shards{0: sealed(t, 0, "0-16383 1 2 released"), 1: sealed(t, 1, "0-16383 1 2")}, "0 removed 0-16383;1 active ;"},
		"the target was removed too":  {shards{0: sealed(t, 0, "0-16383 1 2 released"), 1: {tombstone: true}, 2: sealed(t, 2, "0-16383 2 3")}, "0 removed 0-16383;1 removed ;2 active ;"},
		"the target's log is missing": {shards{0: sealed(t, 0, "0-16383 1 2")}, "slots 0-16383 belong to shard 1, whose log does not have them"},
		"only a tombstone is left":    {shards{0: {tombstone: true}}, "slots have no owner"},
		"logs of two clusters":        {shards{0: sealed(t, 0, "0-16383 0 1"), 1: sealed(t, 1, "8192-16383 1 1")}, "do not belong to one cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			top, err := rebuildTopology(nil, c.shards)
			got := ""
			for i := 0; err == nil && top != nil && i < len(top.Shards); i++ {
				got += fmt.Sprintf("%d %s %s;", top.Shards[i].Number, top.Shards[i].State, top.Shards[i].Initial)
			}
			if err == nil && got != c.want || err != nil && (c.want == "" || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}
