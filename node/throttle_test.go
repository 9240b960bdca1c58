package node

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/bubble"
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

// A write that has lost the room to another comes back with the time of its first wait.
func TestOldestThrottledWriteGoesFirst(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var room atomic.Int64 // for so many writes
		th := throttle{pressure: func() headPressure {
			allowed := room.CompareAndSwap(1, 0)
			return headPressure{limit: 256 << 20, used: 256 << 20, paced: true, advancing: true, allowed: allowed}
		}}
		var waiting sync.WaitGroup
		defer waiting.Wait()
		ran := make(chan int)
		for _, age := range []int{2, 4, 1, 5, 3} {
			waiting.Go(func() {
				th.wait(t.Context(), time.Now().Add(-time.Duration(age)*time.Second))
				ran <- age
			})
			synctest.Wait()
		}
		var order []int
		for range 5 {
			room.Store(1)
			order = append(order, <-ran)
		}
		if !slices.Equal(order, []int{5, 4, 3, 2, 1}) {
			t.Errorf("they ran in the order of ages %v", order)
		}
	})
}
