package node

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node/flow"
)

func TestThrottleHolds(t *testing.T) {
	const mib, s = 1 << 20, time.Second
	for name, c := range map[string]struct {
		head   headPressure
		waited time.Duration
		want   bool
	}{
		"up to three quarters":       {headPressure{paced: true, used: 192 * mib}, 0, false},
		"beyond":                     {headPressure{paced: true, used: 193 * mib}, 0, true},
		"a share of a segment":       {headPressure{paced: true, used: 193 * mib, allowed: true}, 0, false},
		"room that a stall opened":   {headPressure{paced: true, used: 202 * mib, stalled: 5 * s}, 0, false},
		"room that is for later":     {headPressure{paced: true, used: 203 * mib, stalled: 5 * s}, s, true},
		"overdue":                    {headPressure{paced: true, used: 222 * mib}, longestThrottle, false},
		"no room, but soon":          {headPressure{paced: true, used: 223 * mib, advancing: true}, time.Hour, true},
		"no room, and none in sight": {headPressure{paced: true, used: 223 * mib}, longestThrottle, false},
		"an outage":                  {headPressure{used: 222 * mib}, 0, false},
	} {
		c.head.limit = 256 * mib
		if got := c.head.holds(c.waited); got != c.want {
			t.Errorf("%s: holds is %v", name, got)
		}
	}
}

// Writes must keep their order while the head is short of room, and must not pay for that otherwise.
func TestThrottledWritesQueueOnlyWhileRoomIsShort(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		head headPressure
		want flow.State
	}{
		"up to three quarters": {headPressure{paced: true, used: 192 * mib}, flow.WideOpen},
		"a share of a segment": {headPressure{paced: true, used: 193 * mib, allowed: true}, flow.Open},
		"beyond":               {headPressure{paced: true, used: 193 * mib}, flow.Closed},
		"an outage":            {headPressure{used: 222 * mib}, flow.WideOpen},
	} {
		c.head.limit = 256 * mib
		if got := c.head.state(0); got != c.want {
			t.Errorf("%s: the state is %v, want %v", name, got, c.want)
		}
	}
}

func writesWait(p *leadership) bool {
	return p.QueueState() == flow.Closed || p.HeadState(time.Time{}) == flow.Closed
}
