package flow

import (
	"container/heap"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// State is how much room a resource has.
type State uint8

const (
	// Closed lets no ticket pass.
	Closed State = iota
	// Open lets tickets pass in their order.
	Open
	// WideOpen also lets newcomers overtake the queue, because there is room for all. Otherwise clients that return
	// at once would keep the queue alive after a shortage, and all would pay for waking each other.
	WideOpen
)

// OpenIf returns Open or Closed.
func OpenIf(room bool) State {
	if room {
		return Open
	}
	return Closed
}

// Claim is what a gate knows of a ticket. The zero value is a newcomer's.
type Claim struct {
	Need  int64     // see Ticket.Need
	Since time.Time // when it began to wait
}

// Gate is a queue in front of a resource. While the resource is used up, callers wait, and the oldest passes first.
// The gate only wakes them: each tries again by itself (Ticket.Pass).
//
// State must be set before the first use. All methods are safe for concurrent use.
type Gate struct {
	// State reports whether the resource has room for a claim. It must not block, nor lock a gate. Signal must follow
	// any change that may open the gate, unless Poll is set.
	State func(Claim) State
	// Poll is how often a gate with a queue signals itself; 0: never.
	Poll time.Duration

	passed   func() // is called when a ticket from the queue has passed; may be nil
	personal bool   // a ticket's wait here depends on its own client, so it holds no place for or at this gate

	waiting atomic.Int32 // len(queue)

	mu      sync.Mutex
	queue   placeHeap
	polling bool
	longest recentMax // of the waits that have ended
}

// Clear reports whether a newcomer would pass. It takes no lock.
func (g *Gate) Clear() bool {
	state := g.State(Claim{})
	return state == WideOpen || (state == Open && g.waiting.Load() == 0)
}

// Waiting is the number of tickets in the queue.
func (g *Gate) Waiting() int { return int(g.waiting.Load()) }

// Waited is how long the first ticket has waited at this gate; 0 without one.
func (g *Gate) Waited() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.queue) == 0 || !g.queue[0].refused {
		return 0
	}
	return time.Since(g.queue[0].joined)
}

// Longest is the longest wait that still lasts, or has ended in about the last minute.
func (g *Gate) Longest() time.Duration {
	waited := g.Waited()
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(waited, g.longest.at(time.Now()))
}

// Signal wakes the first ticket if the gate is open for it. It is cheap while none waits.
func (g *Gate) Signal() {
	if g.waiting.Load() == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wakeFirst()
}

// admit reports whether the gate is open for t, and no older ticket waits. If not, t waits in the queue. Otherwise
// it keeps any place that it has, until it has tried its other gates. take, unless it is nil, uses the resource
// before the next ticket can be admitted.
func (g *Gate) admit(t *Ticket, take func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.hasTurn(t) {
		p := t.placeAt(g)
		g.enqueue(p) // before the gate is asked again, so that a concurrent Signal finds the ticket
		if !g.hasTurn(t) {
			p.refuse()
			g.wakeFirst()
			return false
		}
	}

	if take != nil {
		take()
	}
	return true
}

func (g *Gate) hasTurn(t *Ticket) bool {
	state := g.State(t.claim())
	first := len(g.queue) == 0 || g.queue[0].ticket == t
	return state == WideOpen || (state == Open && first)
}

// hold keeps younger tickets behind p, whose ticket waits at another gate.
func (g *Gate) hold(p *place) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.enqueue(p)
	g.endWait(p)
	p.woken = true // the other gate wakes it
}

// leave takes p out of the queue, and reports whether it had been woken.
func (g *Gate) leave(p *place) (woken bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	heap.Remove(&g.queue, p.index)
	g.waiting.Add(-1)
	g.endWait(p)
	p.queued = false
	g.wakeFirst()
	return p.woken
}

func (g *Gate) endWait(p *place) {
	if p.refused {
		now := time.Now()
		g.longest.add(now, now.Sub(p.joined))
		p.refused = false
	}
}

func (g *Gate) enqueue(p *place) {
	if p.queued {
		return
	}
	if p.ticket.age.isZero() {
		p.ticket.age = Now()
	}
	p.queued, p.woken = true, false
	heap.Push(&g.queue, p)
	g.waiting.Add(1)

	if g.Poll > 0 && !g.polling {
		g.polling = true
		time.AfterFunc(g.Poll, g.poll)
	}
}

// poll signals the gate until its queue is empty.
func (g *Gate) poll() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wakeFirst()
	g.polling = len(g.queue) > 0
	if g.polling {
		time.AfterFunc(g.Poll, g.poll)
	}
}

func (g *Gate) wakeFirst() {
	if len(g.queue) == 0 {
		return
	}
	first := g.queue[0]
	if !first.woken && g.State(first.ticket.claim()) != Closed {
		first.woken = true
		first.ticket.Wake()
	}
}

// wakeOutOfTurn wakes the ticket of p, if it still waits in this queue.
func (g *Gate) wakeOutOfTurn(p *place) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.queued {
		p.ticket.Wake()
	}
}

// place is a ticket's relation to one gate. Only the ticket's owner adds it to the queue and removes it.
type place struct {
	ticket *Ticket
	gate   *Gate
	// blockers are the places at earlier gates that have made the ticket miss its turn at this one.
	blockers []*place

	// The gate's lock guards these. The ticket's owner may read queued without it.
	queued  bool
	index   int
	woken   bool
	refused bool      // the ticket waits here, rather than holding its place
	joined  time.Time // when it was first refused
}

// refuse notes that the ticket has to be woken again.
func (p *place) refuse() {
	p.woken = false
	if !p.refused {
		p.refused, p.joined = true, time.Now()
	}
}

// placeHeap implements heap.Interface, with the oldest ticket first.
type placeHeap []*place

func (h placeHeap) Len() int { return len(h) }

func (h placeHeap) Less(i, j int) bool {
	if broken.Is(broken.UnfairGate) {
		i, j = j, i
	}
	return h[i].ticket.age.before(h[j].ticket.age)
}

func (h placeHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *placeHeap) Push(x any) {
	p := x.(*place)
	p.index = len(*h)
	*h = append(*h, p)
}

func (h *placeHeap) Pop() any {
	last := len(*h) - 1
	p := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return p
}
