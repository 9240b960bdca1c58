package geo

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPolygonContains(t *testing.T) {
	// A square with a notch from the north, whose tip is a vertex at latitude 2.
	notched := Polygon([]Point{{0, 0}, {4, 0}, {4, 4}, {2, 2}, {0, 4}})
	for p, want := range map[Point]bool{
		{2, 1}: true, {1, 2}: true, {3, 2}: true, {0.5, 3}: true, {3.5, 3}: true,
		{2, 3}: false, {-1, 2}: false, {5, 2}: false, {2, -1}: false, {1, 4}: false,
	} {
		if _, got := notched.Contains(p); got != want {
			t.Errorf("%v is inside: %v", p, got)
		}
	}
}

// The ranges must have every point of a polygon of any size and position, also if its center is far from its area.
func TestRangesCoverAPolygon(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	within := func(limit float64) float64 { return limit * (2*rng.Float64() - 1) }
	clamp := func(x, limit float64) float64 { return max(-limit, min(x, limit)) }

	inside := 0
	for range 20_000 {
		middle, size := Point{within(MaxLon), within(MaxLat)}, math.Ldexp(360, -rng.IntN(12))
		nearby := func() Point {
			return Point{clamp(middle.Lon+within(size), MaxLon), clamp(middle.Lat+within(size), MaxLat)}
		}
		vertices := []Point{nearby(), nearby(), nearby(), nearby()}
		shape := Polygon(vertices)
		ranges := shape.Ranges()

		for range 10 {
			score := float64(Score(nearby()))
			_, contained := shape.Contains(Decode(score))
			if !contained {
				continue
			}
			inside++
			if !slices.ContainsFunc(ranges, func(r Range) bool { return r.Min <= score && score < r.Max }) {
				t.Fatalf("the ranges of %v omit %v", vertices, Decode(score))
			}
		}
	}
	if inside < 10_000 {
		t.Errorf("only %d points were inside", inside)
	}
}
