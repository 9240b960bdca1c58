package libm

import (
	"math"
	"testing"
)

func TestLog2(t *testing.T) {
	for e := -1074; e < 1024; e++ {
		if got := Log2(math.Ldexp(1, e)); got != float64(e) {
			t.Errorf("Log2(2^%d) = %v", e, got)
		}
	}
	for x, want := range map[float64]float64{10: math.Ln10 / math.Ln2, 0: math.Inf(-1), math.Inf(1): math.Inf(1)} {
		if got := Log2(x); got != want {
			t.Errorf("Log2(%v) = %v, want %v", x, got, want)
		}
	}
}
