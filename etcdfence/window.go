package etcdfence

import (
	"fmt"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/wal"
)

// window is a term's view of the log: what is sealed, what is confirmed, and the entries in flight after that.
// It makes every decision of the append protocol, without I/O, a clock or a lock.
type window struct {
	sealed   sealedAt
	tail     wal.Position // last entry known to be committed
	identity string       // wal.Identity of tail; "" if an earlier term wrote it
	head     headIndex    // exactly the entries after sealed up to tail
	flights  []flight     // the entries after tail, in order
}

// flight is an entry that may have been sent and is not confirmed.
type flight struct {
	at       wal.Position
	size     int64  // bytes of the head that it takes
	identity string // wal.Identity of its value

	predecessorResent bool // since its own latest request
	unsure            bool // an answer was lost
	abandoned         bool // its caller has given up, and may append it again
}

// active is the flights that the next entry follows. It replaces a last one that is abandoned.
func (w *window) active() []flight {
	if n := len(w.flights); n > 0 && w.flights[n-1].abandoned {
		return w.flights[:n-1]
	}
	return w.flights
}

// end is the position that the next entry must continue.
func (w *window) end() wal.Position {
	if f := w.active(); len(f) > 0 {
		return f[len(f)-1].at
	}
	return w.tail
}

// reserved is the size of the head once every entry in flight is stored.
func (w *window) reserved() int64 {
	if broken.Is(broken.UncountedFlights) {
		return w.head.bytes
	}
	return w.head.bytes + sizeOf(w.active())
}

func sizeOf(flights []flight) (bytes int64) {
	for i := range flights {
		bytes += flights[i].size
	}
	return bytes
}

// idle reports whether every entry before the next one is confirmed.
func (w *window) idle() bool { return len(w.active()) == 0 }

// add puts an entry in flight. It must continue end.
func (w *window) add(at wal.Position, size int64, identity string) {
	active := w.active()
	w.flights = append(active, flight{at: at, size: size, identity: identity, unsure: len(active) < len(w.flights)})
}

// flight returns the entry in flight with this seq; nil if there is none.
func (w *window) flight(seq uint64) *flight {
	if seq <= w.tail.Seq || seq-w.tail.Seq > uint64(len(w.flights)) {
		return nil
	}
	return &w.flights[seq-w.tail.Seq-1]
}

// appendRequest is what one attempt to store an entry, or a piece of it, assumes of etcd.
type appendRequest struct {
	at          wal.Position
	piece       bool
	sealed      sealedAt
	predecessor string // wal.Identity of the entry before; "": unknown
	early       bool   // the entry before was not confirmed yet
}

// request describes the next attempt for an entry in flight. It reports false if the entry is confirmed.
func (w *window) request(seq uint64, piece bool) (appendRequest, bool) {
	f := w.flight(seq)
	if f == nil {
		return appendRequest{}, false
	}
	r := appendRequest{at: f.at, piece: piece, sealed: w.sealed, predecessor: w.identity}
	if before := w.flight(seq - 1); before != nil {
		r.predecessor, r.early = before.identity, true
	}
	f.predecessorResent = false
	if next := w.flight(seq + 1); next != nil {
		next.predecessorResent = true
	}
	return r, true
}

// mayResend reports whether another attempt can succeed for an entry that has overtaken its predecessor.
func (w *window) mayResend(seq uint64) bool {
	f := w.flight(seq)
	return f == nil || f.predecessorResent || w.flight(seq-1) == nil
}

// settle takes etcd's answer to a request that was sent under the leader key created at createRev.
func (w *window) settle(r appendRequest, createRev int64, a appendAnswer) (verdict, error) {
	// A later entry has confirmed this one, which may have been trimmed before the request arrived.
	if r.at.Seq <= w.tail.Seq && !broken.Is(broken.LateAnswerBelieved) {
		return committed, nil
	}
	v, err := judgeAppend(r, createRev, a)
	switch {
	case v == committed && !r.piece:
		w.confirm(r.at.Seq)
	case v == askAgain:
		w.adopt(*a.sealed)
	}
	return v, err
}

// confirm moves the tail to a stored entry. etcd stores none without its predecessor, so that confirms the earlier ones.
func (w *window) confirm(seq uint64) {
	for w.tail.Seq < seq {
		f := w.flights[0]
		w.tail, w.identity = f.at, f.identity
		w.head.add(f.at.Seq, f.size)
		w.flights = append(w.flights[:0], w.flights[1:]...)
	}
}

// adopt takes a sealed pointer that this term has written, unless a newer one is known.
func (w *window) adopt(sealed sealedAt) {
	if sealed.rev > w.sealed.rev {
		w.sealed = sealed
		w.head.dropThrough(sealed.Seq)
	}
}

// verdict is what a fenced transaction's answer means.
type verdict int

const (
	committed  verdict = iota + 1 // done, by this try or an earlier one
	fencedOff                     // the shard is not ours any more
	askAgain                      // our sealed pointer was out of date; try with the new one
	overtook                      // it arrived before its predecessor; try again after that one
	impossible                    // etcd holds what cannot be there
)

// appendAnswer is an append transaction's answer.
type appendAnswer struct {
	succeeded bool
	leaderRev int64      // CreateRevision of the leader key, 0: absent
	entry     *wal.Entry // what log/<seq> holds; nil: nothing
	sealed    *sealedAt  // nil: absent
}

// judgeAppend decides what became of an unconfirmed entry, sent under the leader key created at createRev.
func judgeAppend(r appendRequest, createRev int64, a appendAnswer) (verdict, error) {
	switch {
	case a.succeeded:
		return committed, nil
	case a.entry != nil && a.entry.Position() == r.at:
		// Even if the leader has changed since: it is in the log.
		return committed, nil
	case a.leaderRev != createRev, a.sealed != nil && !a.sealed.Mode.Writes():
		return fencedOff, nil
	case a.entry != nil:
		return impossible, fmt.Errorf("%w: etcd holds %v under our own epoch, not %v", wal.ErrCorrupt, a.entry.Position(), r.at)
	case a.sealed == nil:
		return impossible, fmt.Errorf("%w: the sealed pointer is missing", wal.ErrCorrupt)
	case a.sealed.rev < r.sealed.rev:
		return impossible, putBack("the sealed pointer has revision %d, but had revision %d before", a.sealed.rev, r.sealed.rev)
	case a.sealed.rev == r.sealed.rev && (r.early || broken.Is(broken.GapRetried)):
		return overtook, nil
	case a.sealed.rev == r.sealed.rev:
		return impossible, putBack("the log no longer has entry %d, or lacks a piece of the next entry", r.at.Seq-1)
	case a.sealed.Mode != r.sealed.Mode && a.sealed.EpochBase != r.sealed.EpochBase:
		return fencedOff, nil // the shard has been a standby in between
	case a.sealed.Seq < r.at.Seq:
		return askAgain, nil
	}
	return impossible, fmt.Errorf("%w: entry %d refused with sealed pointer at %d (revision %d, known %d)",
		wal.ErrCorrupt, r.at.Seq, a.sealed.Seq, a.sealed.rev, r.sealed.rev)
}

// putBack is the error that etcd has forgotten what it had confirmed to this term.
func putBack(format string, args ...any) error {
	return fmt.Errorf("%w: etcd was restored from a backup: %w", ErrDiverged, fmt.Errorf(format, args...))
}
