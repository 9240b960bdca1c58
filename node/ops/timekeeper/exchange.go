package timekeeper

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// exchange reads the other nodes' clocks, and answers them, through the registrations. An answer names its request, so
// it was given after that was made. A slow etcd therefore makes a reading vague, but never wrong.
type exchange struct {
	clock   *Clock
	changed func()        // own has changed
	heard   chan struct{} // peers has changed; capacity 1

	mu      sync.Mutex
	own     etcdfence.NodeClock
	peers   []etcdfence.NodeInfo // nil until they have been listed
	suspect bool                 // since the last vote, a registration has arrived with another time
}

// update changes the state under the mutex, and publishes the result.
func (x *exchange) update(change func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	was := x.own
	if change(); x.own != was {
		x.changed()
	}
}

func (x *exchange) state() (own etcdfence.NodeClock, peers []etcdfence.NodeInfo, suspect bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.own, x.peers, x.suspect
}

// saw takes the registrations of the shard's other nodes, and answers their requests.
func (x *exchange) saw(peers []etcdfence.NodeInfo) {
	now := time.Now()
	wall := x.clock.Wall(now)
	x.update(func() {
		var requests []string
		for _, p := range peers {
			if p.Clock.Request != "" {
				requests = append(requests, p.Clock.Request)
			}
			x.suspect = x.suspect || showsOtherTime(x.peers, p, wall)
		}
		x.peers = append([]etcdfence.NodeInfo{}, peers...)
		if answered := strings.Join(requests, " "); answered != x.own.Answered {
			x.own.Answered, x.own.Time = answered, 0
			// Nodes that share a machine or a time server step together, and must not confirm each other.
			if answered != "" && !x.own.Outvoted() && !x.clock.corrected(now) {
				x.own.Time = wall.UnixNano()
			}
		}
	})
	select {
	case x.heard <- struct{}{}:
	default:
	}
}

// showsOtherTime reports whether a registration has just been updated by a clock that differs from wall. That is how
// drift is noticed. It is only a reason for a vote, because the update may have been delayed.
func showsOtherTime(before []etcdfence.NodeInfo, p etcdfence.NodeInfo, wall time.Time) bool {
	return !p.Clock.Outvoted() && wall.Sub(p.Updated).Abs() > wallclock.Tolerance &&
		slices.ContainsFunc(before, func(was etcdfence.NodeInfo) bool { return was.ID == p.ID && !was.Updated.Equal(p.Updated) })
}

// ask returns the clocks of the nodes that answer in time and do not abstain.
func (x *exchange) ask(ctx context.Context) (readings []wallclock.Reading) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	request, asked, answered := rand.Text(), time.Now(), map[string]bool{}
	x.update(func() { x.own.Request = request })
	defer x.update(func() { x.own.Request = "" })
	for {
		_, peers, _ := x.state()
		for _, p := range peers {
			if answered[p.ID] || !strings.Contains(p.Clock.Answered, request) {
				continue
			}
			if answered[p.ID] = true; p.Clock.Time != 0 {
				readings = append(readings, wallclock.Reading{Name: p.ID, Offset: x.clock.offsetOf(time.Unix(0, p.Clock.Time), 0, asked)})
			}
		}
		if peers != nil && !slices.ContainsFunc(peers, func(p etcdfence.NodeInfo) bool { return !answered[p.ID] }) {
			return readings
		}
		select {
		case <-x.heard:
		case <-ctx.Done():
			return readings
		}
	}
}
