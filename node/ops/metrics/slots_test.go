package metrics

import (
	"maps"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/routing"
)

func TestSampleSlots(t *testing.T) {
	usage := []routing.SlotUsage{{Slot: 1, Commands: 1010}, {Slot: 2, Commands: 35}, {Slot: 3, Commands: 9000}}
	if got := sampleSlots(nil, usage, 0); got != (slotSample{owned: 3}) {
		t.Errorf("the first sample is %+v", got)
	}
	// Slot 3 has just arrived, with the count from an earlier time on this shard.
	if got := sampleSlots(map[int]int64{1: 1000, 2: 5}, usage, 10*time.Second); got != (slotSample{3, 2, 3, 0.75}) {
		t.Errorf("the second sample is %+v", got)
	}
}

func TestTrackMoves(t *testing.T) {
	var m Slots
	now := time.Unix(0, 0)
	own := etcdfence.Move{MoveRequest: etcdfence.MoveRequest{ID: "own", Source: 1}, Phase: etcdfence.MoveCopying, Attempts: 3}
	other := etcdfence.Move{MoveRequest: etcdfence.MoveRequest{ID: "other", Source: 2, Target: 1}, Attempts: 5}
	for _, step := range []struct {
		name    string
		change  func()
		stalled float64
		aborts  uint64
	}{
		{"the term begins", func() {}, 0, 0},
		{"only another move changes", func() { other.Attempts++ }, 1, 0},
		{"the target waits", func() { own.Progress.Waiting = "object storage" }, 2, 0},
		{"the target copies", func() { own.Progress.Bytes++ }, 0, 0},
		{"the attempt is aborted", func() { own.Phase, own.Reason = etcdfence.MovePending, "flushed" }, 0, 1},
		{"the next one begins", func() { own.Phase, own.Reason, own.Attempts = etcdfence.MoveCopying, "", 4 }, 0, 1},
		{"it is cancelled", func() { own.Phase, own.Reason, own.Cancelled = etcdfence.MoveAborted, "cancelled", true }, 0, 1},
		{"no coordinator removes it", func() {}, 1, 1},
	} {
		step.change()
		now = now.Add(time.Second)
		m.trackMoves(1, []etcdfence.Move{other, own}, now)
		if got := m.Stalled(now); !maps.Equal(got, map[string]float64{"own": step.stalled}) || m.aborts != step.aborts {
			t.Errorf("%s: stalled %v, %d aborts", step.name, got, m.aborts)
		}
	}
	if m.trackMoves(1, nil, now); len(m.Stalled(now)) > 0 {
		t.Error("a removed request is still tracked")
	}
}
