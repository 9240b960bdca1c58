package effects

import (
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

func TestDataPerShard(t *testing.T) {
	nodes := []etcdfence.NodeInfo{
		{Shard: 0, Memory: etcdfence.NodeMemory{Used: 300}},
		{Shard: 0, Memory: etcdfence.NodeMemory{Used: 290}},
		{Shard: 1, Memory: etcdfence.NodeMemory{Used: 100}},
		{Shard: 1}, // an older version
	}
	for shards, want := range map[int]bytesize.Size{1: 400, 2: 300, 4: 100} {
		if got := DataPerShard(nodes, 2, shards); got != want {
			t.Errorf("from 2 to %d shards: got %d, want %d", shards, got, want)
		}
	}
}
