package standby

import (
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
)

func TestTrackerRecognizesAFormerPrimary(t *testing.T) {
	type phases = []etcdfence.Phase
	for name, c := range map[string]struct {
		seen   phases
		record *pairing.Record
		want   bool
	}{
		"always a standby":             {phases{etcdfence.Following}, &pairing.Record{Phase: pairing.Following, Generation: 1}, false},
		"a standby without a record":   {phases{etcdfence.Following}, nil, false},
		"started after the log's end":  {phases{etcdfence.Ended}, nil, true},
		"started after the fencing":    {phases{etcdfence.Fenced}, nil, true},
		"missed the log's end":         {phases{etcdfence.Writing, etcdfence.Following}, nil, true},
		"started after the switchover": {phases{etcdfence.Following}, &pairing.Record{Phase: pairing.Following, Generation: 2}, true},
		"with an outdated record":      {phases{etcdfence.Following}, &pairing.Record{Phase: pairing.Switching, Generation: 1}, true},
	} {
		var tracker Tracker
		for i, phase := range c.seen {
			if err := tracker.Observe(etcdfence.Sealed{Mode: etcdfence.Mode{Phase: phase, Generation: uint64(i + 1)}}); err != nil {
				t.Fatal(err)
			}
		}
		tracker.ObserveRecord(c.record)
		if !tracker.Follows() || tracker.WasPrimary() != c.want {
			t.Errorf("%s: follows %v, was the primary %v", name, tracker.Follows(), tracker.WasPrimary())
		}
	}
}
