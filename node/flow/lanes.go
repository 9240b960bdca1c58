package flow

import (
	"sync/atomic"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// Lanes are two gates in front of the same memory, so that scripts do not queue behind thousands of large replies.
type Lanes struct {
	// Main is where a command waits whose reply is large.
	Main Gate
	// Light is for a command whose reply has no useful bound, but is probably small. It closes later than Main.
	//
	// Replies that turn out to be large could therefore keep Main closed for ever. So once they add up to a share
	// of the budget, Light stays closed until a ticket has passed Main.
	Light Gate

	overtaken atomic.Int64 // bytes of such replies, since a ticket has last passed Main
}

// init sets the gates' states, given when each has room. share is how many bytes may overtake a ticket at Main.
func (l *Lanes) init(main, light func() State, share func() int64) {
	l.Main.State = func(Claim) State { return main() }
	l.Main.passed = l.stopYielding
	l.Light.State = func(Claim) State {
		state := light()
		if state == Open && l.lightYields(share) {
			return Closed
		}
		return state
	}
}

// lightYields reports whether Light has used up its share while a ticket waits at Main.
func (l *Lanes) lightYields(share func() int64) bool {
	if broken.Is(broken.UnfairGate) {
		return false
	}
	return l.Main.Waiting() > 0 && l.overtaken.Load() >= share()
}

// Gate returns one of the lanes.
func (l *Lanes) Gate(light bool) *Gate {
	if light {
		return &l.Light
	}
	return &l.Main
}

// Overtake notes that a command in the light lane has made a reply of so many bytes, beyond its allowance.
func (l *Lanes) Overtake(reply int64) {
	if l.Main.Waiting() > 0 {
		l.overtaken.Add(reply)
	}
}

func (l *Lanes) stopYielding() {
	l.overtaken.Store(0)
	l.Light.Signal()
}

// Waiting is the number of tickets in both lanes.
func (l *Lanes) Waiting() int { return l.Main.Waiting() + l.Light.Waiting() }

func (l *Lanes) signal() {
	l.Light.Signal()
	l.Main.Signal()
}
