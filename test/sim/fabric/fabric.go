// Package fabric decides when the messages between simulated hosts arrive, and whether they do. The
// in-memory network, etcd and S3 all send through it, so one rule describes a fault for any of them.
//
// By default, every message takes a short random time. Rules add delays, hold messages back, lose them or refuse
// them. Rules are independent of each other, so faults can overlap.
//
// All waiting is on channels and timers, so under testing/synctest it lets virtual time advance.
package fabric

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// A message takes between minLatency and maxLatency without any rule.
const (
	minLatency = 50 * time.Microsecond
	maxLatency = 500 * time.Microsecond
)

// Errors of a message that does not arrive.
var (
	ErrRefused = errors.New("connection refused")
	ErrReset   = errors.New("connection reset")
	ErrKilled  = errors.New("the process was killed")
)

// Effect is what a rule does to a message when it is about to arrive. The strongest one applies.
type Effect int

// The effects, weakest first.
const (
	// Pass lets the message arrive.
	Pass Effect = iota
	// Hold keeps the message until the rule is removed, even if its sender has given up or died.
	Hold
	// Drop loses a request or an answer; the caller gets ErrReset when the rule is removed. A stream
	// retransmits, so for it Drop is Hold.
	Drop
	// Refuse fails a request or a new connection at once. For an open stream it is Hold.
	Refuse
)

// Rule applies to the messages from one host to another, in that direction.
type Rule struct {
	From, To string        // names of hosts; "": any
	Delay    time.Duration // added to each message that is sent while the rule exists
	Effect   Effect
}

func (r *Rule) matches(from, to string) bool {
	return (r.From == "" || r.From == from) && (r.To == "" || r.To == to)
}

// Fabric connects hosts. It is safe for concurrent use.
type Fabric struct {
	mu      sync.Mutex
	rand    *rand.Rand
	steady  bool
	rules   []*Rule
	changed chan struct{} // closed and replaced when a rule is removed

	closed    chan struct{}
	abandoned sync.WaitGroup // requests that are still on their way after their caller has returned
}

// New returns a fabric without rules. The seed determines the sequence of latencies.
func New(seed uint64) *Fabric {
	return &Fabric{rand: rand.New(rand.NewPCG(seed, 0)), changed: make(chan struct{}), closed: make(chan struct{})}
}

// Close discards the requests that are still on their way. No Call may be running.
func (f *Fabric) Close() {
	close(f.closed)
	f.abandoned.Wait()
}

// DisableJitter gives every later message the mean latency, for tests that count messages.
func (f *Fabric) DisableJitter() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.steady = true
}

// Add applies rules until remove is called. Calling remove again has no effect.
func (f *Fabric) Add(rules ...Rule) (remove func()) {
	added := make([]*Rule, len(rules))
	for i, r := range rules {
		added[i] = &r
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules = append(f.rules, added...)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.rules = slices.DeleteFunc(f.rules, func(r *Rule) bool { return slices.Contains(added, r) })
		close(f.changed)
		f.changed = make(chan struct{})
	}
}

// Between returns the rules that apply an effect in both directions.
func Between(a, b string, e Effect) []Rule {
	return []Rule{{From: a, To: b, Effect: e}, {From: b, To: a, Effect: e}}
}

// Route is one direction between two hosts.
type Route struct {
	f        *Fabric
	from, to string
}

// Reverse is the opposite direction.
func (r Route) Reverse() Route { return Route{r.f, r.to, r.from} }

// Due is the earliest arrival of a message that is sent now.
func (r Route) Due() time.Time {
	r.f.mu.Lock()
	defer r.f.mu.Unlock()
	d := (minLatency + maxLatency) / 2
	if !r.f.steady {
		d = minLatency + time.Duration(r.f.rand.Int64N(int64(maxLatency-minLatency)))
	}
	for _, rule := range r.f.rules {
		if rule.matches(r.from, r.to) {
			d += rule.Delay
		}
	}
	return time.Now().Add(d)
}

// Effect is what happens to a message that is due now. The channel is closed when that may have become weaker.
func (r Route) Effect() (e Effect, changed <-chan struct{}) {
	r.f.mu.Lock()
	defer r.f.mu.Unlock()
	for _, rule := range r.f.rules {
		if rule.matches(r.from, r.to) {
			e = max(e, rule.Effect)
		}
	}
	return e, r.f.changed
}

// Await waits for a message of a stream. It reports false if done is closed first.
func (r Route) Await(due time.Time, done <-chan struct{}) bool {
	m := message{route: r, due: due, stream: true}
	return m.arrive(done, nil) == nil
}

// message is on its way.
type message struct {
	route  Route
	due    time.Time
	stream bool
	lost   bool
}

// errGaveUp means that the wait was ended. The message is still on its way.
var errGaveUp = errors.New("fabric: gave up")

// arrive waits for the message until one of two channels is closed. After errGaveUp it may be called again.
func (m *message) arrive(done, killed <-chan struct{}) error {
	if d := time.Until(m.due); d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-done:
			return errGaveUp
		case <-killed:
			return errGaveUp
		}
	}
	for {
		effect, changed := m.route.Effect()
		switch {
		case effect == Pass && m.lost:
			return ErrReset
		case effect == Pass:
			return nil
		case m.stream:
		case effect == Refuse:
			return ErrRefused
		case effect == Drop:
			m.lost = true
		}
		select {
		case <-changed:
		case <-done:
			return errGaveUp
		case <-killed:
			return errGaveUp
		}
	}
}
