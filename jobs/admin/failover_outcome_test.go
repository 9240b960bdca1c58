package admin

import "testing"

func TestFailoverSucceedsOnlyIfThePrimaryMoves(t *testing.T) {
	for _, c := range []struct {
		to, winner string
		ok         bool
	}{{"", "b", true}, {"b", "b", true}, {"", "a", false}, {"b", "a", false}, {"b", "c", false}} {
		if err := checkOutcome(0, "a", c.to, c.winner); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
