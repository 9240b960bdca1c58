package regions

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/region/pairing"
)

func TestDecideRival(t *testing.T) {
	c := &spec.Cluster{Name: "shop", MirrorStore: "west"}
	if got := decideRival(c, nil, false); got != (Rival{}) {
		t.Errorf("a store without a pair: %+v", got)
	}
	for phase, refused := range map[pairing.Phase]bool{
		pairing.Primary: true, pairing.Requested: true, pairing.Switching: true, pairing.Promoting: true, pairing.TakingOver: true, pairing.Promoted: true,
		pairing.Detached: false, pairing.Left: false, pairing.Following: false, pairing.Ready: false, pairing.Released: false, pairing.Rejoining: false,
	} {
		peer := &pairing.Record{Phase: phase, Peer: "east"}
		if got := decideRival(c, peer, false); (got.Refusal != "") != refused || (got.Warning != "") == refused {
			t.Errorf("%s: %+v", phase, got)
		}
		if got := decideRival(c, peer, true); got.Refusal != "" {
			t.Errorf("%s, after a recovery: %+v", phase, got)
		}
	}
	if got := decideRival(c, &pairing.Record{Phase: pairing.TakingOver, Peer: "none"}, false); got.Warning == "" {
		t.Errorf("the promotion of a detached standby: %+v", got)
	}
}
