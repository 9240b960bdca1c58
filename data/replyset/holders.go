package replyset

import (
	"cmp"
	"container/list"
	"slices"
	"sync/atomic"
	"time"
)

// Patience is how long after its commit a large record counts toward the budget. An older relay acknowledges nothing
// while its client is idle, and no relay does while its client reads nothing.
const Patience = 2 * time.Second

// Holders follows the large records of a Set on the primary, and decides when their replies are freed. It does no I/O.
// Only Due, Full and the methods of Receipt are safe for concurrent use.
//
// A record counts toward the budget until its relay acknowledges it, or until it is overdue. While the budget is Full, the
// caller lets writes with a large reply wait. An overdue record keeps its replies until the Set exceeds MaxMemory.
type Holders struct {
	budget  int
	counted int // bytes of the holders that are not overdue
	byID    map[uint64]*list.Element
	oldest  list.List // of *holder, by when they last made progress

	full    atomic.Bool
	pressed atomic.Bool // half of the budget is used
	due     chan struct{}
}

// holder is a connection with a large record.
type holder struct {
	id      uint64
	receipt *Receipt // nil: the connection has had no link in this term
	bytes   int
	end     uint64 // of the record's replies

	// The write whose acknowledgement counts as progress. Later ones do not restart the clock.
	awaited   uint64    // the end of its reply
	seq       uint64    // its entry or a later one; 0 until the next Sweep
	committed time.Time // when it was first seen to be; zero: not yet
	overdue   bool
}

func (h *holder) acked(offset uint64) bool {
	return h.receipt != nil && h.receipt.acked.Load() >= offset
}

// Receipt is how far a relay has acknowledged the replies of one connection.
type Receipt struct {
	holders *Holders
	acked   atomic.Uint64
	end     atomic.Uint64 // of its last large record
}

// Ack notes that the relay will not resume from before a reply offset. One goroutine at a time calls it.
func (r *Receipt) Ack(out uint64) {
	before := r.acked.Load()
	if out <= before {
		return
	}
	r.acked.Store(out)
	if end := r.end.Load(); before < end && end <= out && r.holders.pressed.Load() {
		r.holders.signal()
	}
}

// NewHolders takes a budget in bytes. Above DefaultBudget, Trim may drop replies that are not overdue.
func NewHolders(budget int) *Holders {
	return &Holders{budget: budget, byID: map[uint64]*list.Element{}, due: make(chan struct{}, 1)}
}

// NewReceipt returns that of a new link.
func (hs *Holders) NewReceipt() *Receipt { return &Receipt{holders: hs} }

// Due signals that Sweep should not wait for its usual turn.
func (hs *Holders) Due() <-chan struct{} { return hs.due }

func (hs *Holders) signal() {
	select {
	case hs.due <- struct{}{}:
	default:
	}
}

// Full reports whether the budget is used up.
func (hs *Holders) Full() bool { return hs.full.Load() }

// Overdue reports whether a connection has stopped acknowledging. To make it wait would gain nothing: its client may
// be sending a whole pipeline before it reads.
func (hs *Holders) Overdue(id uint64) bool {
	e := hs.byID[id]
	if e == nil {
		return false
	}
	h := e.Value.(*holder)
	return h.overdue && !h.acked(h.awaited)
}

// Inherit begins a term. The records of earlier ones are overdue, so no write waits for a relay that may never return.
func (hs *Holders) Inherit(s *Set) {
	clear(hs.byID)
	hs.oldest.Init()
	hs.count(-hs.counted)

	var ids []uint64
	for _, records := range s.byAge {
		for id, r := range records {
			if r.large() > 0 {
				ids = append(ids, id)
			}
		}
	}
	slices.SortFunc(ids, func(a, b uint64) int {
		ra, _ := s.Get(a)
		rb, _ := s.Get(b)
		return cmp.Or(cmp.Compare(ra.changed, rb.changed), cmp.Compare(a, b))
	})
	for _, id := range ids {
		r, _ := s.Get(id)
		hs.byID[id] = hs.oldest.PushBack(&holder{id: id, bytes: r.large(), end: r.Out, awaited: r.Out, overdue: true})
	}
}

// Follow notes a connection's new link, and reports whether its record is large.
func (hs *Holders) Follow(id uint64, receipt *Receipt) bool {
	e := hs.byID[id]
	if e == nil {
		return false
	}
	h := e.Value.(*holder)
	h.receipt = receipt
	receipt.end.Store(h.end)
	return true
}

// Wrote follows a Journal.Write after which the record is large, or before which it was. It reports whether it is now.
func (hs *Holders) Wrote(s *Set, id uint64, receipt *Receipt) bool {
	r, _ := s.Get(id)
	e := hs.byID[id]
	if e != nil {
		if h := e.Value.(*holder); r.large() == 0 || h.acked(h.awaited) {
			hs.remove(e)
			e = nil
		}
	}
	if r.large() == 0 {
		return false
	}

	if e == nil {
		e = hs.oldest.PushBack(&holder{id: id, awaited: r.Out})
		hs.byID[id] = e
	}
	h := e.Value.(*holder)
	if !h.overdue {
		hs.count(r.large() - h.bytes)
	}
	h.receipt, h.bytes, h.end = receipt, r.large(), r.Out
	receipt.end.Store(r.Out)
	if hs.pressed.Load() {
		hs.signal()
	}
	return true
}

// Trim frees the oldest replies while the Set exceeds MaxMemory, and passes each change to log.
func (hs *Holders) Trim(s *Set, log func(Change)) {
	for s.Memory() > MaxMemory && hs.oldest.Len() > 0 {
		log(hs.free(s, hs.oldest.Front()))
	}
}

// Prune follows Set.Age.
func (hs *Holders) Prune(s *Set) {
	for id, e := range hs.byID {
		if _, found := s.Get(id); !found {
			hs.remove(e)
		}
	}
}

// Sweep finds the records that are overdue, and returns up to most that Free may be called for. executed and committed
// are the ends of the log.
func (hs *Holders) Sweep(now time.Time, executed, committed uint64, most int) (acked []uint64) {
	for e := hs.oldest.Front(); e != nil; e = e.Next() {
		h := e.Value.(*holder)
		if h.acked(h.end) && len(acked) < most {
			acked = append(acked, h.id)
		}

		if h.seq == 0 {
			h.seq = executed
		}
		switch {
		case h.overdue || h.seq > committed: // to wait for a commit is not the relay's fault
		case h.committed.IsZero():
			h.committed = now
		case now.Sub(h.committed) >= Patience:
			h.overdue = true
			hs.count(-h.bytes)
		}
	}
	return acked
}

// Free drops the replies of a record that Sweep has just returned, and returns the change for the log.
func (hs *Holders) Free(s *Set, id uint64) Change { return hs.free(s, hs.byID[id]) }

func (hs *Holders) free(s *Set, e *list.Element) Change {
	hs.remove(e)
	return s.free(e.Value.(*holder).id)
}

func (hs *Holders) remove(e *list.Element) {
	h := hs.oldest.Remove(e).(*holder)
	delete(hs.byID, h.id)
	if !h.overdue {
		hs.count(-h.bytes)
	}
}

func (hs *Holders) count(bytes int) {
	hs.counted += bytes
	hs.full.Store(hs.counted >= hs.budget)
	hs.pressed.Store(2*hs.counted >= hs.budget)
}
