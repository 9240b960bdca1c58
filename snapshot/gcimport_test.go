package snapshot

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/s3segments"
)

// A node does not see the other shards' automatic snapshots, so it keeps the import for them.
func TestImportIntoShardsDoesNotHoldTheLog(t *testing.T) {
	seed, own := &Manifest{Name: "seed"}, &Manifest{Name: "own", Source: Automated, Shards: []Shard{{Position: Position{Seq: 9}}}}
	for n, slots := range slot.Split(2) {
		seed.Shards = append(seed.Shards, Shard{Shard: n, Sharded: true, Slots: slots.String(), Position: Position{Seq: 1, Epoch: ImportEpoch}})
	}
	p, err := decide(inventory{
		automated: true, snapshots: []checked{{Summary: Summary{Name: own.Name, Manifest: own}}, {Summary: Summary{Name: seed.Name, Manifest: seed}}},
		shards: []shardInventory{{sealed: 9, segments: []s3segments.SegmentInfo{{First: 2, Last: 9}}}},
	}, 1, DefaultGrace)
	if err != nil || len(p.Delete) != 1 || len(p.Keep) != 2 {
		t.Errorf("%+v, %v", p, err)
	}
}
