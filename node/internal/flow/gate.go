package flow

import (
	"container/heap"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Gate is a queue in front of a resource. While the resource is used up, callers wait, and the oldest passes first.
// The gate only wakes them: each tries again by itself.
//
// Open must be set before the first use. All methods are safe for concurrent use.
type Gate struct {
	// Open reports whether the resource has room for a ticket's Need. It must not block, nor use the gate.
	// Signal must follow any change that may make it true.
	Open func(need int64) bool

	waiting atomic.Int32 // len(queue)

	mu    sync.Mutex
	queue ticketHeap
}

// Ticket is one caller's place in a queue. It is in at most one, and keeps its age from one gate to the next.
// One goroutine at a time may use it.
type Ticket struct {
	// Wake tells the owner to try again. The owner must then call Pass or StepAside soon, because the whole queue
	// waits for that. Wake is called under the gate's lock, so it must not block, and is never called after those.
	Wake func()
	// Need is passed to Gate.Open. It must not change while the ticket is in a queue.
	Need int64

	age   Age                  // 0: it has not waited
	began time.Time            // its first wait
	gate  atomic.Pointer[Gate] // nil: it is in no queue

	// The gate's lock guards these.
	index int
	woken bool
}

// Age orders tickets: a lower one is older.
type Age uint64

var lastAge atomic.Uint64

// Now returns an age that is higher than all earlier ones.
func Now() Age { return Age(lastAge.Add(1)) }

// Clear reports whether a newcomer would pass. It takes no lock.
func (g *Gate) Clear() bool { return g.waiting.Load() == 0 && g.Open(0) }

// Waiting is the number of tickets in the queue.
func (g *Gate) Waiting() int { return int(g.waiting.Load()) }

// Waited is how long the first ticket has waited; 0 without one.
func (g *Gate) Waited() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.queue) == 0 {
		return 0
	}
	return time.Since(g.queue[0].began)
}

// Pass reports whether the gate is open, and no older ticket waits. If not, t waits in the queue.
func (g *Gate) Pass(t *Ticket) bool { return g.pass(t, nil) }

// pass is Pass. take, unless it is nil, uses the resource before the next ticket can pass.
func (g *Gate) pass(t *Ticket, take func()) bool {
	if t.gate.Load() != g {
		if g.tryPass(t, take) {
			return true
		}
		t.StepAside()
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.enqueue(t) // before Open is asked, so that a concurrent Signal finds the ticket
	passed := g.queue[0] == t && g.Open(t.Need)
	if passed {
		if take != nil {
			take()
		}
		g.remove(t)
	}
	g.wakeFirst()
	return passed
}

// tryPass lets t pass an empty queue without losing its place at another gate.
func (g *Gate) tryPass(t *Ticket, take func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.queue) > 0 || !g.Open(t.Need) {
		return false
	}
	if take != nil {
		take()
	}
	return true
}

// Await blocks until the caller has passed, or ctx ends.
func (g *Gate) Await(ctx context.Context) error {
	woken := make(chan struct{}, 1)
	t := &Ticket{Wake: func() { woken <- struct{}{} }} // once for each Pass
	defer t.StepAside()
	for !g.Pass(t) {
		select {
		case <-woken:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// Join puts t in the queue, even if it could pass. It is woken in its turn.
func (g *Gate) Join(t *Ticket) {
	if t.gate.Load() != g {
		t.StepAside()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.enqueue(t)
	g.wakeFirst()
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

func (g *Gate) wakeFirst() {
	if len(g.queue) > 0 && !g.queue[0].woken && g.Open(g.queue[0].Need) {
		g.queue[0].woken = true
		g.queue[0].Wake()
	}
}

func (g *Gate) enqueue(t *Ticket) {
	t.woken = false
	if t.gate.Load() == g {
		return
	}
	if t.age == 0 {
		t.age = Now()
	}
	if t.began.IsZero() {
		t.began = time.Now()
	}
	t.gate.Store(g)
	heap.Push(&g.queue, t)
	g.waiting.Add(1)
}

func (g *Gate) remove(t *Ticket) {
	heap.Remove(&g.queue, t.index)
	g.waiting.Add(-1)
	t.gate.Store(nil)
}

// Waits reports whether t is in a queue. t may be nil.
func (t *Ticket) Waits() bool { return t != nil && t.gate.Load() != nil }

// StepAside takes t out of its queue, if any. It keeps its age, and so can return to its place. t may be nil.
func (t *Ticket) StepAside() {
	if !t.Waits() {
		return
	}
	g := t.gate.Load()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(t)
	g.wakeFirst()
}

// NotBefore makes a ticket that has waited no older than age.
func (t *Ticket) NotBefore(age Age) {
	if t.age != 0 && t.age < age {
		t.StepAside()
		t.age = age
	}
}

// ticketHeap implements heap.Interface, with the oldest ticket first.
type ticketHeap []*Ticket

func (h ticketHeap) Len() int           { return len(h) }
func (h ticketHeap) Less(i, j int) bool { return h[i].age < h[j].age }

func (h ticketHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *ticketHeap) Push(x any) {
	t := x.(*Ticket)
	t.index = len(*h)
	*h = append(*h, t)
}

func (h *ticketHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return t
}
