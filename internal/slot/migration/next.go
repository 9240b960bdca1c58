package migration

import (
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// View is what a primary sees besides its own state. What it says of others may be out of date.
type View struct {
	Epoch  int64  // of the primary's term
	Seq    uint64 // the last entry that it has executed
	Sealed uint64 // a version of its state that is known to be in object storage

	Peers    map[int]*State // committed states of other shards
	Shards   []int          // all shards of the cluster; nil: not known
	Requests []Request

	// Refusal says why the shard can take part in no new move; "": it can.
	Refusal string
	// Full: the log has room only to end what was begun.
	Full bool
	// NoRoom says by how much the shard exceeds its memory limit; "": it does not.
	NoRoom string

	Keys Keys
	// Overdue reports whether a move has held requests for too long.
	Overdue func(*Move) bool
}

// Keys tells of a shard's keys, hidden ones included.
type Keys interface {
	// Digest is equal on two shards that have the same keys in the slots.
	Digest(*slot.Set) string
	// Empty reports whether the slots have no keys.
	Empty(*slot.Set) bool
	// Comparison returns the checksums so far, if this primary has opened the move's round.
	Comparison(*Move) (_ Comparison, open bool)
}

func (v *View) request(m *Move) *Request {
	for i := range v.Requests {
		if r := &v.Requests[i]; r.ID == m.ID && r.Source == m.Source {
			return r
		}
	}
	return nil
}

// Next returns the state that the primary logs next, or nil if there is nothing to do.
func (s *State) Next(v *View) *State {
	for i := range s.Records {
		m, step := &s.Records[i], s.asTarget
		if m.Source == s.Number {
			step = s.asSource
		}
		if next := step(m, v); next != nil {
			return next
		}
	}
	peers := slices.Sorted(maps.Keys(v.Peers))
	for _, n := range peers {
		if n != s.Number && v.Peers[n].Base > s.Seen[n] {
			return s.acknowledge(v.Peers[n])
		}
	}
	if s.Comparing {
		return s.compare(v)
	}
	if v.Full {
		return nil
	}
	for _, n := range peers {
		if next := s.accept(v.Peers[n], v); next != nil {
			return next
		}
	}
	for i := range v.Requests {
		if next := s.begin(&v.Requests[i], v); next != nil {
			return next
		}
	}
	return nil
}

// change returns the next version, with a move in another phase and whatever else more changes.
func (s *State) change(m *Move, p Phase, more func(next *State, m *Move)) *State {
	next := s.edit()
	m = next.Find(m)
	next.enter(m, p)
	if more != nil {
		more(next, m)
	}
	return next.finish()
}

func (s *State) fail(m *Move, p Phase, f Failure) *State {
	return s.change(m, p, func(_ *State, m *Move) { m.Failure = f })
}

func (s *State) forget(m *Move) *State {
	next := s.edit()
	next.Records = slices.DeleteFunc(next.Records, func(r Move) bool { return r.Is(m) })
	return next.finish()
}

// transfer records that the slots of a move are the target's.
func transfer(next *State, m *Move) { next.learn(m.claim()) }

// begin starts an attempt at a request.
func (s *State) begin(r *Request, v *View) *State {
	if r.Source != s.Number || r.Status.Stage.Finished() || s.outgoing(r.ID) != nil || s.busy(&r.Slots) || s.refusal(r, v) != "" {
		return nil
	}
	next := s.edit()
	m := Move{
		ID: r.ID, Attempt: Attempt{s.Base, next.Steps}, Number: r.Status.Attempts + 1,
		Slots: r.Slots, Source: r.Source, Target: r.Target, From: v.Seq,
	}
	for n := range r.Slots.Slots() {
		m.Generation = max(m.Generation, s.Claims.Generation(n)+1)
	}
	next.enter(&m, Copying)
	next.Records = append(next.Records, m)
	return next.finish()
}

func (s *State) asSource(m *Move, v *View) *State {
	target, r := v.Peers[m.Target], v.request(m)
	theirs := target.Find(m)
	switch m.Phase {
	case Copying, Fenced:
		return s.decide(m, theirs, r, v)
	case Released:
		settled := theirs != nil && theirs.Phase == Settled || theirs == nil && target != nil && target.knows(m)
		if settled && m.Since <= v.Sealed {
			return s.change(m, Deleting, nil)
		}
	case Deleting:
		if v.Keys.Empty(&m.Slots) {
			return s.change(m, Deleted, nil)
		}
	case Deleted, Aborted:
		// If slots that were taken back moved again, a recovery could mistake that move's generation for this one's.
		if m.Reclaimed && m.Since > v.Sealed {
			return nil
		}
		if r == nil || s.outgoing(m.ID) != m || r.Status == s.Report(r, v) {
			return s.forget(m)
		}
	}
	return nil
}

// decide is the source's step in an undecided move. theirs and r may be nil.
func (s *State) decide(m, theirs *Move, r *Request, v *View) *State {
	var phase Phase
	if theirs != nil {
		phase = theirs.Phase
	}
	switch {
	case r == nil || r.Cancelled || r.Status.Stage == StageAborted:
		return s.fail(m, Aborted, Failure{Reason: reasonCancelled})
	case phase == Dropped:
		return s.fail(m, Aborted, theirs.Failure)
	case m.Phase == Copying:
		// Acknowledging a base takes back released slots, so it must come first.
		if phase != CaughtUp || v.Full || v.Peers[m.Target].Base != s.Seen[m.Target] {
			return nil
		}
		return s.compareAndFence(m, theirs.Comparison, v)
	case m.FencedIn != v.Epoch:
		return s.failedOver(m)
	case phase == Ready:
		return s.compareAndRelease(m, theirs)
	case broken.Is(broken.ReleaseUnready):
		return s.change(m, Released, transfer)
	case v.Overdue(m):
		return s.fail(m, Aborted, retry("shard %d did not take over the slots in time", m.Target))
	}
	return nil
}

func (s *State) failedOver(m *Move) *State {
	return s.fail(m, Aborted, retry("shard %d failed over while it handed over the slots", s.Number))
}

// AbortInheritedFence is the step that Next takes for a fenced move in a new term, for a primary that has no view yet.
// It returns nil if no move is fenced.
func (s *State) AbortInheritedFence() *State {
	for i := range s.Records {
		if m := &s.Records[i]; m.Phase == Fenced {
			return s.failedOver(m)
		}
	}
	return nil
}

// accept starts the target's part of a move that a source has begun.
func (s *State) accept(source *State, v *View) *State {
	if source.Number == s.Number || source.Base != s.Seen[source.Number] {
		return nil
	}
	for i := range source.Records {
		m := &source.Records[i]
		if m.Target != s.Number || m.Phase != Copying || s.busy(&m.Slots) || !s.owned.Intersect(m.Slots).Empty() {
			continue
		}
		next := s.edit()
		next.Records = append(next.Records, *m)
		ours := next.Find(m)
		ours.Comparison = Comparison{}
		if next.enter(ours, Copying); v.Refusal != "" {
			ours.Phase, ours.Reason = Dropped, v.Refusal
		}
		return next.finish()
	}
	return nil
}

func (s *State) asTarget(m *Move, v *View) *State {
	if m.Phase == Acquired && m.Since <= v.Sealed {
		return s.change(m, Settled, nil)
	}
	if m.Phase == Ready && broken.Is(broken.TargetTimeout) && v.Overdue(m) {
		return s.change(m, Acquired, transfer)
	}
	if v.NoRoom != "" && s.Receiving(m) != nil && !v.Keys.Empty(&m.Slots) {
		return s.Drop(m, Failure{Reason: v.NoRoom})
	}
	source := v.Peers[m.Source]
	if source == nil || source.Base < m.Attempt.Base || source.Base == m.Attempt.Base && source.Steps < m.Attempt.Version {
		return nil // this view is older than the move
	}
	theirs := source.Find(m)
	switch {
	case theirs != nil && theirs.Undecided():
		if m.Phase == CaughtUp {
			return s.compareAsTarget(m, v)
		}
	case m.Phase == Ready && theirs != nil && theirs.Phase == Released:
		return s.change(m, Acquired, transfer)
	case m.Undecided():
		return s.fail(m, Dropped, retry("the source aborted the move"))
	case m.Phase == Dropped && v.Keys.Empty(&m.Slots):
		return s.forget(m)
	case m.Phase == Settled && (theirs == nil || theirs.Phase == Deleting || theirs.Phase == Deleted) && source.knows(m):
		return s.forget(m)
	}
	return nil
}
