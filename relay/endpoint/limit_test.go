package endpoint

import (
	"math"
	"testing"
)

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		maxClients    int
		openFiles     uint64
		most, pending int
	}{
		{0, 65536, 49152, 10000}, {0, 1024, 10000, 10000}, {0, math.MaxUint64, math.MaxInt32, 10000}, {5, 65536, 5, 5}, {60000, 65536, 60000, 60000},
	} {
		if most, pending := limits(c.maxClients, c.openFiles); most != c.most || pending != c.pending {
			t.Errorf("%+v: got %d and %d", c, most, pending)
		}
	}
}
