package scale

import (
	"testing"
	"time"
)

// warmUp is long enough for the nodes to have read again what changed during their start.
const warmUp = 25 * time.Second

// checkTraffic fails if a shard or cluster causes more than factor times as much of etcd's traffic in the larger installation.
func checkTraffic(t *testing.T, phase string, small, large cost, factor float64) {
	t.Helper()
	for _, units := range [][]string{{"reads/min"}, {"writes/min"}, {"events/min"}, {"read-B/min", "event-B/min"}} {
		var was, is float64
		for _, unit := range units {
			was, is = was+small[unit], is+large[unit]
		}
		if t.Logf("%s, %v: from %.1f to %.1f", phase, units, was, is); is > factor*was {
			t.Errorf("%s: %v has grown more than %g times", phase, units, factor)
		}
	}
}
