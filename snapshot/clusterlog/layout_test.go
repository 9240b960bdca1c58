package clusterlog

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
)

func TestSelection(t *testing.T) {
	nodes := []etcdfence.NodeInfo{{Shard: 3}, {Shard: 1}, {Shard: 3}}
	sharded := LayoutOf(&etcdfence.Topology{Shards: []etcdfence.ShardEntry{
		{Number: 0, State: etcdfence.Removed}, {Number: 1, State: etcdfence.Active}, {Number: 2, State: etcdfence.Joining},
	}})
	for i, c := range []struct {
		layout    Layout
		selection Selection
		nodes     []etcdfence.NodeInfo
		want      []int
	}{
		{Layout{}, Selection{}, nodes, []int{1, 3}},
		{Layout{}, Selection{Shard: 2}, nil, []int{2}},
		{Layout{}, Selection{Shard: 2, Only: true}, nodes, []int{2}},
		{sharded, Selection{}, nil, []int{1, 2}},
		{sharded, Selection{}, nodes, []int{1, 2, 3}},
		{sharded, Selection{Only: true}, nodes, []int{0}},
	} {
		if got := c.layout.Select(c.selection, c.nodes); !slices.Equal(got, c.want) {
			t.Errorf("case %d: got %v, want %v", i, got, c.want)
		}
	}
}

func TestStandaloneLayoutIsOneShardWithAllSlots(t *testing.T) {
	for shard, l := range map[int]Layout{0: LayoutOf(nil), 3: LayoutOf(nil).OrStandalone(3)} {
		if l.Sharded() || l.Removed(shard) || !slices.Equal(l.Members(), []int{shard}) || l.Owners(nil).Owned(shard) != slot.All() {
			t.Errorf("shard %d: %v", shard, l.Shards())
		}
	}
}
