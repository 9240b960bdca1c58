package wal

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// Unfinished holds the entries that an Appender had accepted and not seen committed when its epoch ended. The log
// may have any prefix of them. Their writer finds out which with Match, and may append the rest in a later epoch,
// provided that the log has no entry of another writer in between. It is not safe for concurrent use.
type Unfinished struct {
	tail    Position
	time    int64    // of the entry at tail
	batches []*batch // oldest first
	opening Position // of the last result of Opening
}

// Suspend is Close, but returns what is not known to be committed. It must be the first call of either.
func (a *Appender) Suspend() *Unfinished {
	a.stop()
	a.mu.Lock()
	defer a.mu.Unlock()
	u := &Unfinished{tail: a.tail, time: a.tailTime}
	for _, f := range a.flights {
		u.batches = append(u.batches, f.batch)
	}
	if a.taken != nil {
		u.batches = append(u.batches, a.taken)
	}
	if a.open.units > 0 {
		a.closeBatch()
	}
	u.batches = append(u.batches, a.full...)
	a.flights, a.taken, a.full = nil, nil, nil
	for _, b := range u.batches {
		b.join()
	}
	return u
}

// Tail returns the last entry that is known to be committed, and its time.
func (u *Unfinished) Tail() (at Position, timeMs int64) { return u.tail, u.time }

// Payloads returns the plain text of the remaining entries. It is valid until Resume.
func (u *Unfinished) Payloads() [][]byte {
	payloads := make([][]byte, len(u.batches))
	for i, b := range u.batches {
		payloads[i] = b.payload
	}
	return payloads
}

// Len is the number of remaining entries.
func (u *Unfinished) Len() int { return len(u.batches) }

// Overdue reports whether a remaining entry has a unit whose Deadline has come.
func (u *Unfinished) Overdue(now time.Time) bool {
	return slices.ContainsFunc(u.batches, func(b *batch) bool { return !b.deadline.IsZero() && !now.Before(b.deadline) })
}

// Opening returns the entry that opens the writer's next epoch. Match recognizes the last such entry: an earlier one
// that had not arrived when the writer was elected again is fenced.
//
// The entry repeats its predecessor's time. Replicas hide expired keys by the log's time, and a remaining entry may
// prolong a key whose time has come since.
func (u *Unfinished) Opening(epoch int64, nodeID string) *Entry {
	e := u.tail.Next(KindEpochOpened, epoch, u.time, []byte(nodeID))
	u.opening = e.Position()
	return e
}

// Match takes the log's entry after Tail, and reports whether it is the writer's own. If not, the remaining entries
// must be discarded, with all data that depends on them.
func (u *Unfinished) Match(e *Entry) bool {
	// A seq proves nothing, because the next primary reuses it. The checksum covers the entry and all before it.
	switch at := e.Position(); {
	case at == u.opening:
	case len(u.batches) > 0 && (at == u.batches[0].sent || broken.Is(broken.KeptBySeq)):
		u.batches[0], u.batches = nil, u.batches[1:]
	default:
		return false
	}
	u.tail, u.time = e.Position(), e.Time
	return true
}

// Resume starts an Appender that first appends the remaining entries, with the new epoch and key. Match must just
// have accepted that epoch's opening entry. Afterwards u is empty.
func (u *Unfinished) Resume(w Writer, cfg AppenderConfig) *Appender {
	a, start := newAppender(w, u.tail.Epoch, u.tail, cfg)
	a.tailTime, a.full = u.time, u.batches
	previous := u.time
	for _, b := range u.batches {
		b.seq, b.sent, b.resumed = a.open.seq, Position{}, true
		b.closed = max(b.closed, previous)
		previous = b.closed
		a.open.seq++
		a.stored.Add(b.stored)
		a.queued.Add(int64(b.size))
	}
	u.batches = nil
	start()
	return a
}
