package engine

import (
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// ErrLost: a reply waited for a write whose term ended first; its outcome is for the client to
// find out from the next primary.
var ErrLost = errors.New("node: the epoch ended before the write was committed")

// Held is a client's replies that wait for commits. The methods are called with the lock of
// Commits and must not wait.
type Held interface {
	// Release lets replies leave that wait for seq or less. Wake follows: it wakes the goroutine that sends them,
	// if there is one for this client.
	Release(seq uint64)
	Wake()
	// Cut ends the conversation: what a reply waits for will not be committed here.
	Cut()
}

// Commits holds replies back until the writes they depend on are committed (invariant 1 of
// docs/ARCHITECTURE.md).
//
// A generation is one term as primary. Whoever registers for a term that is over is cut,
// whatever the seq: the same seq may by now belong to another primary's write.
type Commits struct {
	mu         sync.Mutex
	generation uint64
	committed  uint64
	waiting    []heldAt // ascending by seq
	spare      []Held   // room for those who wait for the next seq

	// Batches that were executed as primary and whose replies are not yet judged and
	// registered.
	owed atomic.Int64
	none atomic.Pointer[chan struct{}] // told when owed has become 0
}

type heldAt struct {
	seq  uint64
	held []Held
}

// Hold registers h, whose oldest reply of a generation may leave once seq is committed.
func (c *Commits) Hold(generation, seq uint64, h Held) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case generation != c.generation:
		h.Cut()
	case seq <= c.committed, broken.Is(broken.EarlyReply):
		h.Release(seq)
		h.Wake()
	default:
		// Nearly always the newest seq; only reads of older uncommitted keys
		// land further up.
		i := sort.Search(len(c.waiting), func(i int) bool { return c.waiting[i].seq >= seq })
		if i == len(c.waiting) || c.waiting[i].seq != seq {
			c.waiting = append(c.waiting, heldAt{})
			copy(c.waiting[i+1:], c.waiting[i:])
			c.waiting[i], c.spare = heldAt{seq: seq, held: c.spare}, nil
		}
		c.waiting[i].held = append(c.waiting[i].held, h)
	}
}

// Commit releases every reply that waits for seq or less. Clients should hear in the order in which
// they were served: who adds a job, before the worker that took it. Where Wake wakes a goroutine for each, Go
// runs the one that was woken last first and then the others in order. So the first one comes last.
func (c *Commits) Commit(seq uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.committed = max(c.committed, seq)
	n := 0
	for n < len(c.waiting) && c.waiting[n].seq <= seq {
		for _, h := range c.waiting[n].held {
			h.Release(c.waiting[n].seq)
		}
		n++
	}
	for i, at := range c.waiting[:n] {
		for j, h := range at.held {
			if i+j > 0 {
				h.Wake()
			}
		}
	}
	if n > 0 {
		first := c.waiting[0].held
		first[0].Wake()
		clear(first)
		c.spare = first[:0]
	}
	c.waiting = slices.Delete(c.waiting, 0, n)
}

// Begin begins the next generation: everybody who still waits is cut, since what they
// wait for will not be committed by this node.
func (c *Commits) Begin(committed uint64) (generation uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range c.waiting {
		for _, h := range at.held {
			h.Cut()
		}
	}
	c.waiting = nil
	c.committed = committed
	c.generation++
	return c.generation
}

// owe says that a batch is being executed as primary; paid, that its replies have been
// judged and those that wait are held. owe is called under the engine's lock, so that none comes
// once the engine has no term.
func (c *Commits) owe() { c.owed.Add(1) }

func (c *Commits) paid() {
	if c.owed.Add(-1) > 0 {
		return
	}
	if ch := c.none.Load(); ch != nil {
		select {
		case *ch <- struct{}{}:
		default:
		}
	}
}

// drain waits, at most d, until nothing is owed: a primary that hands over owes its clients an
// answer, which they lose with its lease.
func (c *Commits) drain(d time.Duration) (drained bool) {
	ch := make(chan struct{}, 1)
	c.none.Store(&ch)
	defer c.none.Store(nil)
	timer := time.NewTimer(d)
	defer timer.Stop()
	for c.owed.Load() > 0 {
		select {
		case <-ch:
		case <-timer.C:
			return c.owed.Load() == 0
		}
	}
	return true
}

// Owed is how many batches have run whose replies are not judged yet.
func (c *Commits) Owed() int64 { return c.owed.Load() }

// Waiting is the number of registrations.
func (c *Commits) Waiting() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for _, at := range c.waiting {
		n += len(at.held)
	}
	return n
}

// await waits until an entry of a term, which may be over, is committed. Error: ErrLost.
func (c *Commits) await(ctx context.Context, generation, seq uint64) error {
	w := &waitingReply{done: make(chan struct{})}
	c.Hold(generation, seq, w)
	select {
	case <-w.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.lost.Load() {
		return ErrLost
	}
	return nil
}
