package node

import (
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
)

func TestOnlyAFormerPrimaryDismisses(t *testing.T) {
	for _, c := range []struct {
		setting              string
		phase                pairing.Phase
		pairedIn, generation uint64
		mode                 etcdfence.Phase
		want                 bool
	}{
		{"auto", pairing.Following, 3, 3, etcdfence.Following, false},
		{"auto", pairing.Switching, 1, 3, etcdfence.Ended, false},
		{"auto", pairing.Released, 1, 2, etcdfence.Ended, true},
		{"auto", pairing.Following, 1, 2, etcdfence.Following, true},
		{"auto", pairing.Promoting, 1, 2, etcdfence.Frozen, false},
		{"auto", pairing.Primary, 1, 1, etcdfence.Fenced, true},
		{"auto", pairing.Following, 0, 2, etcdfence.Following, false},
		{"yes", pairing.Following, 0, 2, etcdfence.Following, true},
		{"yes", pairing.Following, 0, 1, etcdfence.Following, false},
		{"no", pairing.Following, 1, 2, etcdfence.Following, false},
	} {
		if dismisses(c.setting, &pairing.Record{Phase: c.phase, PairedIn: c.pairedIn, Generation: c.generation}, c.mode) != c.want {
			t.Errorf("wrong for %+v", c)
		}
	}
}
