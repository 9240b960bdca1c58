package geo

import (
	"math"
	"math/rand/v2"
	"testing"
)

// The shortcut for distant points must not reject any that the exact distance admits, at any scale.
func TestCircleContainsItsEdge(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	within := func(limit float64) float64 { return limit * (2*rng.Float64() - 1) }
	for range 200_000 {
		center := Point{within(MaxLon), within(MaxLat)}
		p := Point{center.Lon + within(math.Ldexp(360, -rng.IntN(60))), center.Lat + within(math.Ldexp(180, -rng.IntN(60)))}
		if !p.Valid() {
			continue
		}
		circle := Shape{Center: center, Unit: 1, Radius: Distance(center, p)}
		if meters, ok := circle.Contains(p); !ok || meters != circle.Radius {
			t.Fatalf("%+v does not contain %v", circle, p)
		}
	}
}
