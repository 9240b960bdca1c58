package admin

import (
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestWhoIsSavedFrom(t *testing.T) {
	n := func(id, role string, applied uint64) etcdfence.NodeInfo {
		return etcdfence.NodeInfo{ID: id, Role: role, Applied: applied}
	}
	for _, tt := range []struct {
		want  string
		nodes []etcdfence.NodeInfo
	}{
		{"", nil},
		{"", []etcdfence.NodeInfo{n("a", "loading", 9)}},
		{"p", []etcdfence.NodeInfo{n("p", "primary", 9), n("a", "loading", 9)}},
		{"b", []etcdfence.NodeInfo{n("p", "primary", 9), n("a", "replica", 7), n("b", "replica", 8)}},
	} {
		got := ""
		if best := BestHolder(tt.nodes, 0); best != nil {
			got = best.ID
		}
		if got != tt.want {
			t.Errorf("%v: %q, want %q", tt.nodes, got, tt.want)
		}
	}
}
