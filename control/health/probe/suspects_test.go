package probe

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestPrimaryThatIsAheadOfAReplicaIsSuspected(t *testing.T) {
	primaries := map[int]etcdfence.NodeInfo{
		0: {},
		1: {Clock: etcdfence.NodeClock{Skew: time.Hour, OutvotedBy: "n2"}},
		2: {Clock: etcdfence.NodeClock{Skew: -time.Hour, OutvotedBy: "n2"}},
		3: {Clock: etcdfence.NodeClock{Skew: time.Hour}},
	}
	w := &watched{read: func(context.Context) (targets, error) { return targets{primaries: primaries}, nil }}
	p := Prober{clusters: map[string]*watched{"shop": w}}
	for _, want := range [][]int{{1}, nil} {
		w.reread(t.Context())
		if got := p.Suspects(0)["shop"]; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		primaries[1] = etcdfence.NodeInfo{}
	}
}
