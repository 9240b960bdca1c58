package flow

import (
	"context"
	"slices"
	"sync/atomic"
	"time"
)

// Ticket is one caller's right to its turn. It keeps its age from one gate to the next. One goroutine at a time may
// use it.
type Ticket struct {
	// Wake tells the owner to try again. The owner must then call Pass or StepAside soon, because the whole queue
	// waits for that. Wake is called under a gate's lock, so it must not block. It is never called after the ticket
	// has passed or stepped aside.
	Wake func()
	// Need is passed to Gate.State. It must not change while the ticket is in a queue.
	Need int64
	// Shared says that the ticket stands for several clients.
	Shared bool

	age    Age // zero: it has not waited
	places []*place
}

// Age orders tickets. The zero value is none.
type Age struct {
	order uint64
	since time.Time
}

var lastAge atomic.Uint64

// Now returns an age that is younger than all earlier ones.
func Now() Age { return Age{lastAge.Add(1), time.Now()} }

func (a Age) isZero() bool          { return a.order == 0 }
func (a Age) before(other Age) bool { return a.order < other.order }

func (t *Ticket) claim() Claim { return Claim{Need: t.Need, Since: t.age.since} }

// Pass reports whether it is t's turn at all of the gates. If not, t waits at the first one that refuses it. All
// callers must list their gates in the same order.
//
// A waiting ticket normally gives up its other places, so that a write which waits for the log delays no read. But
// two busy gates may never be open at the same moment, and the ticket would go back and forth for ever. So once an
// earlier gate has made it miss its turn at a later one, it holds its place at the earlier gate while it waits at
// the later one again. It is among the oldest there, so that is short. And like locks that are taken in order,
// such places cannot deadlock.
func (t *Ticket) Pass(gates ...*Gate) bool { return t.pass(gates, nil) }

// pass is Pass. take is for a single gate, see Gate.admit.
func (t *Ticket) pass(gates []*Gate, take func()) bool {
	for i, g := range gates {
		if !g.admit(t, take) {
			t.waitAt(t.placeAt(g), gates[i+1:])
			return false
		}
	}

	for _, p := range t.places {
		if !p.queued {
			continue
		}
		p.gate.leave(p)
		if p.gate.passed != nil && slices.Contains(gates, p.gate) {
			p.gate.passed()
		}
	}
	return true
}

// waitAt leaves the ticket with the place at which it waits, and those that it holds for that. later are the gates
// that it has not come to.
func (t *Ticket) waitAt(at *place, later []*Gate) {
	for _, p := range t.places {
		switch {
		case p == at:
		case slices.Contains(at.blockers, p):
			p.gate.hold(p)
		case p.queued:
			waited := p.refused // only the owner changes it
			hadTurn := p.gate.leave(p) && waited
			if hadTurn && slices.Contains(later, p.gate) {
				p.addBlocker(at)
			}
		}
	}
}

func (p *place) addBlocker(earlier *place) {
	if !p.gate.personal && !earlier.gate.personal && !slices.Contains(p.blockers, earlier) {
		p.blockers = append(p.blockers, earlier)
	}
}

func (t *Ticket) placeAt(g *Gate) *place {
	for _, p := range t.places {
		if p.gate == g {
			return p
		}
	}
	p := &place{ticket: t, gate: g}
	t.places = append(t.places, p)
	return p
}

// Waits reports whether t is in a queue. t may be nil.
func (t *Ticket) Waits() bool {
	return t != nil && slices.ContainsFunc(t.places, func(p *place) bool { return p.queued })
}

// WaitsAt reports whether g is the gate that has refused t. t may be nil.
func (t *Ticket) WaitsAt(g *Gate) bool {
	return t != nil && slices.ContainsFunc(t.places, func(p *place) bool { return p.gate == g && p.refused })
}

// StepAside takes t out of all queues. It keeps its age, and so can return to its place. t may be nil.
func (t *Ticket) StepAside() {
	if t == nil {
		return
	}
	for _, p := range t.places {
		if p.queued {
			p.gate.leave(p)
		}
	}
}

// Renew prepares t for its owner's next request, which is no older than age.
func (t *Ticket) Renew(age Age) {
	t.StepAside()
	t.places = nil
	if t.age.before(age) {
		t.age = age
	}
}

// Await blocks until the caller has passed the gates, or ctx ends.
func Await(ctx context.Context, gates ...*Gate) error {
	if !slices.ContainsFunc(gates, func(g *Gate) bool { return !g.Clear() }) {
		return nil
	}

	woken := make(chan struct{}, 1)
	t := &Ticket{Wake: func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	}}
	defer t.StepAside()
	for !t.Pass(gates...) {
		select {
		case <-woken:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
