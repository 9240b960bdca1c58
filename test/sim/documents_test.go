package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// Documents and indexes survive the crash of a primary during an S3 outage, and then that of all nodes.
func TestDocumentsSurviveCrashesAndAnS3Outage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := Start(t, Options{})
		leader, epoch := primary(t, s, 0)
		run := func(n *Node, script string) (last string) {
			t.Helper()
			for request := range strings.SplitSeq(script, ";") {
				var args []any
				for word := range strings.FieldsSeq(request) {
					args = append(args, word)
				}
				reply, err := n.Do(t.Context(), args...)
				if err != nil {
					t.Fatal(err)
				}
				last = fmt.Sprint(reply)
			}
			return last
		}
		check := func(n *Node) {
			t.Helper()
			const want = `[2 doc:2 [n 2 $ {"n":2,"tags":["b"]}] doc:1 [n 11 $ {"n":11,"tags":["a","b"]}]]`
			if got := run(n, "FT.SEARCH alias @tags:{b} SORTBY n"); got != want {
				t.Errorf("%s finds %s", n.ID, got)
			}
		}
		run(leader, `FT.CREATE docs ON JSON PREFIX 1 doc: SCHEMA $.n AS n NUMERIC; JSON.MSET doc:1 $ {"n":1,"tags":["a"]} doc:3 $ {"n":3,"tags":["b"]}`)
		repo := snapshot.Open(s.Admin.Store, Cluster, snapshot.Options{})
		if _, err := repo.Create(t.Context(), snapshot.CreateOptions{Name: "s", Shards: []snapshot.Source{{Slots: "0-16383", Head: s.Fence}}}); err != nil {
			t.Fatal(err)
		}

		endOutage := s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
		run(leader, `FT.ALTER docs SCHEMA ADD $.tags AS tags TAG; FT.ALIASADD alias docs; JSON.NUMINCRBY doc:1 $.n 10; JSON.ARRAPPEND doc:1 $.tags "b"; `+
			`JSON.DEL doc:3 $.*; JSON.SET doc:2 $ {"n":2,"tags":["b"]}`)
		leader.Kill()
		leader, _ = primary(t, s, epoch)
		check(leader)

		for _, n := range s.Nodes {
			n.Kill()
		}
		endOutage()
		s.StartAll()
		if err := s.AwaitHealthy(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, n := range s.Nodes {
			check(n)
		}
	})
}
