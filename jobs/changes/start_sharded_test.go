package changes

import (
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

func TestSnapshotDoesNotStartWhileOnlyTheTargetHasPublishedAMove(t *testing.T) {
	topology := &etcdfence.Topology{Shards: []etcdfence.ShardEntry{{Number: 0, Initial: slot.All()}, {Number: 1}}}
	moved := slot.SetOf(slot.Split(2)[1])
	published := etcdfence.Slots{0: migration.Initial(0, slot.All()), 1: migration.Initial(1, moved)}
	if !mayLackRelease(clusterlog.LayoutOf(topology), published) {
		t.Error("two shards claim the slots, and the snapshot starts")
	}
	if published[0] = migration.Initial(0, slot.All().Minus(moved)); mayLackRelease(clusterlog.LayoutOf(topology), published) {
		t.Error("the source has published its release, and the snapshot does not start")
	}
}
