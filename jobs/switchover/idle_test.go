package switchover

import (
	"testing"
	"time"
)

// The manual's "Request costs" states this bound.
func TestIdlePairMakesBoundedRequests(t *testing.T) {
	const perMinute, minutes = 400, 3
	inPair(t, func(t *testing.T, a, b *site) {
		count := func() int { return a.world.S3Requests() + b.world.S3Requests() }
		a.do(a.Switchover)
		time.Sleep(2 * busyFor) // of virtual time
		before := count()
		time.Sleep(minutes * time.Minute)
		n := (count() - before) / minutes
		if t.Logf("%d requests a minute", n); n == 0 || n > perMinute {
			t.Errorf("%d requests a minute, want at most %d", n, perMinute)
		}
	})
}
