package plane

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/clocktest"
)

func TestUnfitness(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			skew    time.Duration
			fitness Fitness
			want    string
		}{
			{0, Fitness{}, ""},
			{0, Fitness{Problem: "no bucket"}, "no bucket"},
			{time.Hour, Fitness{}, "its clock is 1h0m0s ahead"},
			{time.Hour, Fitness{Problem: "no bucket", MovesOff: true}, ""},
		} {
			clock := clocktest.New(0)
			clock.Set(c.skew).Ask(2)
			p := Plane{cfg: Config{Clock: clock.Clock, Fitness: func() Fitness { return c.fitness }}}
			if got := p.unfitness(); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		}
	})
}
