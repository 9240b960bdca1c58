// Package fresh holds reads of a replica back until they cannot be stale.
//
// A read takes a Ticket at the Gate. The gate asks where the log ends, by a request that is sent
// after the ticket was taken, and calls the ticket once the replica has applied that much: every write
// that was acknowledged before the read came is in the data then (invariant 14 of docs/ARCHITECTURE.md).
// One request is under way at a time. Tickets that are taken meanwhile share the next one, for the
// answer on its way may be older than a write that their clients know of.
//
// Every ticket is called once, after the gate's timeout at the latest. The package knows neither etcd
// nor the engine, and asks nothing while nobody waits.
package fresh

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// Why a ticket is refused, beside the errors of Ask.
var (
	ErrNoAnswer = errors.New("etcd has not answered within replica-fresh-timeout")
	ErrBehind   = errors.New("this replica has not caught up with the log within replica-fresh-timeout")
	ErrClosed   = errors.New("this node is stopping")
)

const (
	// DefaultTimeout outlasts an election in etcd, and ends before the 3 s after which go-redis gives up.
	DefaultTimeout = 2 * time.Second
	// lookEvery is how soon those who wait already are judged by a timeout that was lowered.
	lookEvery = 100 * time.Millisecond
)

// Ask tells the seq of the log's last entry, as of a moment during the call. It tries until ctx ends; an
// error before that refuses the tickets that it was asked for.
type Ask func(ctx context.Context) (tail uint64, err error)

// Stats count what a gate has done.
type Stats struct {
	Waits    uint64 // tickets taken
	Requests uint64 // calls of Ask
	Refused  uint64 // tickets
	Waiting  int
}

// Gate is where the reads of one replica wait. Its methods may be called concurrently, and none but
// Run waits.
type Gate struct {
	// Timeout is how many milliseconds a ticket waits at most.
	Timeout atomic.Int64

	wanted chan struct{} // capacity 1: somebody may need a request

	mu      sync.Mutex
	waiting []*Ticket // oldest first, so those with an answer are in front
	applied uint64
	asking  bool
	closed  bool
	timer   *time.Timer // calls expire; nil: it is not set
	stats   Stats       // Requests is also the number of the last one
}

// NewGate makes a gate that nobody passes until Run.
func NewGate() *Gate {
	g := &Gate{wanted: make(chan struct{}, 1)}
	g.Timeout.Store(DefaultTimeout.Milliseconds())
	return g
}

func (g *Gate) timeout() time.Duration { return time.Duration(g.Timeout.Load()) * time.Millisecond }

// Take begins a wait, for all that a client has sent so far.
func (g *Gate) Take() *Ticket {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := &Ticket{g: g, taken: time.Now(), request: g.stats.Requests + 1}
	if broken.Is(broken.JoinedRequest) && g.asking {
		t.request--
	}
	g.stats.Waits++
	if g.closed {
		t.call(ErrClosed)
		return t
	}
	g.waiting = append(g.waiting, t)
	g.setTimer()
	select {
	case g.wanted <- struct{}{}:
	default:
	}
	return t
}

// Applied says which entry the data is at. That is an earlier one when it was loaded anew.
func (g *Gate) Applied(seq uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.applied = seq
	g.callCovered()
}

func (g *Gate) callCovered() {
	n := 0
	for ; n < len(g.waiting) && g.waiting[n].Covers(g.applied); n++ {
		g.waiting[n].call(nil)
	}
	g.waiting = slices.Delete(g.waiting, 0, n)
}

// Dismiss calls all tickets as they are: the node has become the primary, which needs none.
func (g *Gate) Dismiss() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.callAll(nil)
}

func (g *Gate) callAll(err error) {
	for _, t := range g.waiting {
		t.call(err)
	}
	g.waiting = nil
}

// Stats are those since the gate was made.
func (g *Gate) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.stats
	s.Waiting = len(g.waiting)
	return s
}

// Run asks for those who wait until ctx ends. From then on all are refused.
func (g *Gate) Run(ctx context.Context, ask Ask) {
	defer g.close()
	for ctx.Err() == nil {
		if !g.beginRequest() {
			select {
			case <-g.wanted:
			case <-ctx.Done():
			}
			continue
		}
		// A request that is cut short makes etcd's client shun a member, so a low timeout does not do that.
		actx, cancel := context.WithTimeout(ctx, max(g.timeout(), DefaultTimeout))
		tail, err := ask(actx)
		if err == nil || actx.Err() == nil { // otherwise those who are left share the next one
			g.answer(tail, err)
		}
		cancel()
	}
}

// beginRequest numbers the next request; false: nobody needs one.
func (g *Gate) beginRequest() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.asking = len(g.waiting) > 0 && !g.waiting[len(g.waiting)-1].answered; g.asking {
		g.stats.Requests++
	}
	return g.asking
}

// answer gives the outcome of the last request to the tickets that were taken before it.
func (g *Gate) answer(tail uint64, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting = slices.DeleteFunc(g.waiting, func(t *Ticket) bool {
		switch {
		case t.answered || t.request > g.stats.Requests:
		case err != nil:
			t.call(err)
		default:
			t.tail, t.answered = tail, true
		}
		return t.called
	})
	g.callCovered()
}

// setTimer has expire called when the oldest ticket is due. One timer does for all.
func (g *Gate) setTimer() {
	if g.timer == nil && len(g.waiting) > 0 {
		g.timer = time.AfterFunc(min(lookEvery, g.timeout()-time.Since(g.waiting[0].taken)), g.expire)
	}
}

// expire refuses those who have waited for too long.
func (g *Gate) expire() {
	g.mu.Lock()
	defer g.mu.Unlock()
	due := time.Now().Add(-g.timeout())
	g.waiting = slices.DeleteFunc(g.waiting, func(t *Ticket) bool {
		switch {
		case t.taken.After(due):
		case t.answered:
			t.call(ErrBehind)
		default:
			t.call(ErrNoAnswer)
		}
		return t.called
	})
	g.timer = nil
	g.setTimer()
}

func (g *Gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	g.callAll(ErrClosed)
	if g.timer != nil {
		g.timer.Stop()
	}
}
