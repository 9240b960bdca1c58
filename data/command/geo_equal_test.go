package command_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestDistancesEqualRedis compares what STOREDIST stores, to the last digit. In C's library one sine
// in a thousand is rounded to the wrong side.
func TestDistancesEqualRedis(t *testing.T) {
	testenv.Extended(t)
	redis := commandtest.Dial(t, testenv.StartRedis(t).Addr)
	ours := newSubject(t, 1, 0, 2)
	rng := rand.New(rand.NewPCG(1, 6))
	both := func(args ...string) (got, want []byte) {
		got, _ = ours.do(raw(args...))
		return commandtest.Doubles(append([]byte(nil), got...)), commandtest.Doubles(redis.Do(args...))
	}
	place := func() (lon, lat string) {
		return fmt.Sprint(rng.Float64()*360 - 180), fmt.Sprint(rng.Float64()*170 - 85)
	}
	const places = 300
	for i := range places {
		lon, lat := place()
		both("GEOADD", "places", lon, lat, fmt.Sprint(i))
	}
	distances, other := 0, 0
	for i := range 40 {
		lon, lat := place()
		shape := []string{"BYRADIUS", "20015000", "m"}
		if i%2 == 0 {
			shape = []string{"BYBOX", "9000", "9000", "mi"}
		}
		both(append([]string{"GEOSEARCHSTORE", "near", "places", "FROMLONLAT", lon, lat, "STOREDIST"}, shape...)...)
		for m := range places {
			if got, want := both("ZSCORE", "near", fmt.Sprint(m)); string(got) != string(want) {
				other++
			}
			distances++
		}
	}
	if other > distances/100 {
		t.Errorf("%d of %d distances differ from Redis's", other, distances)
	}
	t.Logf("%d of %d differ", other, distances)
}
