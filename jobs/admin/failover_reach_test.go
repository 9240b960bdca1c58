package admin

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestFailoverAvoidsUnreachableReplicas(t *testing.T) {
	nodes := []etcdfence.NodeInfo{{ID: "a", Role: "primary"}, {ID: "b", Role: "replica"}, {ID: "c", Role: "replica"}}
	for _, c := range []struct {
		filtered, to, want string
		refused            bool
	}{{"", "", "", false}, {"a", "", "", false}, {"b", "", "c", false}, {"b", "c", "c", false}, {"b", "b", "", true}, {"bc", "", "", true}} {
		got, err := reachableSuccessor(nodes, c.to, func(n etcdfence.NodeInfo) string { return strings.Repeat("a filter", strings.Count(c.filtered, n.ID)) })
		if got != c.want || (err != nil) != c.refused {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
