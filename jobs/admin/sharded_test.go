package admin

import (
	"reflect"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

func TestUnownedSlots(t *testing.T) {
	lower, upper := slot.SetOf(slot.Split(2)[0]), slot.SetOf(slot.Split(2)[1])
	source := migration.Initial(0, lower)
	source.Records = []migration.Move{{Slots: upper, Target: 1, Phase: migration.Released}}
	s := sharding{
		layout: clusterlog.LayoutOf(&etcdfence.Topology{Shards: []etcdfence.ShardEntry{{State: etcdfence.Active, Initial: slot.All()}, {Number: 1, State: etcdfence.Joining}}}),
		slots:  etcdfence.Slots{0: source},
	}
	if got := s.status("", []etcdfence.NodeInfo{{Role: "primary"}, {Shard: 1, Role: "loading"}}).Unowned; got != upper {
		t.Errorf("released to a shard without a primary: %s are unowned", got)
	}
	if got := s.status("", []etcdfence.NodeInfo{{Shard: 1, Role: "primary"}}).Unowned; !got.Empty() {
		t.Errorf("during a handover: %s are unowned", got)
	}
	if got := (sharding{}).status("shop", nil); !reflect.DeepEqual(got, &Status{Cluster: "shop"}) {
		t.Errorf("not sharded: %+v", got)
	}
}

func TestSlotsOfAShardThatEtcdHasLost(t *testing.T) {
	lower, upper := slot.SetOf(slot.Split(2)[0]), slot.SetOf(slot.Split(2)[1])
	topology := &etcdfence.Topology{Shards: []etcdfence.ShardEntry{{State: etcdfence.Active, Initial: slot.All()}, {Number: 1, State: etcdfence.Active}}}
	for lost, want := range []slot.Set{lower, upper} {
		other := migration.Initial(1-lost, topology.Shard(1-lost).Initial)
		other.Map().Learn(slot.Claim{Slots: upper, Shard: 1, Generation: 2})
		s := sharding{layout: clusterlog.LayoutOf(topology), slots: etcdfence.Slots{1 - lost: other}}
		if got := s.membership(lost).Slots; got != want {
			t.Errorf("shard %d has slots %q, want %s", lost, got, want)
		}
	}
}

func TestUsageOf(t *testing.T) {
	// Between the reports, slot 0 leaves and slot 5 arrives.
	before := &insight.SlotUsage{Slots: slot.SetOf(slot.Range{First: 0, Last: 4}), Memory: make([]int64, 5), Commands: []int64{9, 10, 20, 30, 40}}
	after := &insight.SlotUsage{Slots: slot.SetOf(slot.Range{First: 1, Last: 5}), Keys: 6, Memory: []int64{1, 2, 30, 4, 5}, Commands: []int64{12, 28, 34, 46, 999}}
	want := &Usage{Keys: 6, Bytes: 42, Largest: &SlotUsage{3, 30, 2}, Load: &Load{10, []SlotUsage{{2, 2, 4}, {4, 4, 3}, {3, 30, 2}}}}
	if got, err := UsageOf(before, after, 2*time.Second); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := UsageOf(nil, after, time.Second); err != nil || got.Load != nil || got.Bytes != 42 {
		t.Errorf("without an earlier report: %+v, %v", got, err)
	}
	after.Commands = nil
	for _, bad := range []*insight.SlotUsage{nil, after} {
		if _, err := UsageOf(before, bad, time.Second); err == nil {
			t.Errorf("%+v is accepted", bad)
		}
	}
}
