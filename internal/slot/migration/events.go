package migration

import (
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// The changes that come from the data. Each is logged in the same unit as the keys that it concerns.

// Receiving returns the target's record of a move if it still takes keys, or nil. s may be nil.
func (s *State) Receiving(m *Move) *Move {
	if m = s.Find(m); m != nil && m.Target == s.Number && m.Undecided() && m.Phase != Ready {
		return m
	}
	return nil
}

// Copied records that the target has all keys as of a source position. m is Receiving, as for the next three.
func (s *State) Copied(m *Move, at Position) *State {
	return s.change(m, Following, func(_ *State, m *Move) { m.Position = at })
}

// Advance records that the target has applied the source's entries after from, up to and including to.
// It keeps the version, because no other shard needs to know.
func (s *State) Advance(m *Move, from, to Position) *State {
	if broken.Is(broken.PositionOutsideUnit) {
		to = from
	}
	next := s.edit()
	next.Steps = s.Steps
	next.Find(m).Position = to
	return next
}

// Reached records that the target has applied all that it knows of the source's log, in which the move
// has come to a phase. It returns s if that is no news.
func (s *State) Reached(m *Move, source Phase, keys Keys) *State {
	switch {
	case source == Fenced:
		return s.change(m, Ready, func(_ *State, m *Move) {
			m.Digest = keys.Digest(&m.Slots)
			m.Comparison, _ = keys.Comparison(m)
		})
	case s.Find(m).Phase == Following:
		return s.change(m, CaughtUp, func(next *State, m *Move) { m.Comparison.Round = next.Steps })
	}
	return s
}

// Drop records that the target gives up a move.
func (s *State) Drop(m *Move, f Failure) *State { return s.fail(m, Dropped, f) }

// Flushed gives up the moves that a flush has interrupted. It returns s if there are none. A move that
// is Ready continues: the flush has left its keys (Kept).
func (s *State) Flushed() *State {
	f := retry("shard %d was flushed", s.Number)
	return s.giveUp(f, func(m *Move) bool { return m.Phase != Ready })
}

// Written aborts the moves whose fence a write to some slots has passed. It returns s if there are none.
func (s *State) Written(slots *slot.Set) *State {
	f := retry("a command wrote to a key that it had not declared while its slot was being handed over")
	return s.giveUp(f, func(m *Move) bool { return m.Phase == Fenced && !m.Slots.Intersect(*slots).Empty() })
}

// giveUp ends the undecided moves that match. It returns s if there are none.
func (s *State) giveUp(f Failure, match func(*Move) bool) *State {
	next := s.edit()
	if !next.end(f, match) {
		return s
	}
	return next.finish()
}

// end is giveUp in a state that is being edited. It reports whether a move matched.
func (s *State) end(f Failure, match func(*Move) bool) (ended bool) {
	for i := range s.Records {
		m, phase := &s.Records[i], Dropped
		if !m.Undecided() || !match(m) {
			continue
		}
		if m.Source == s.Number {
			phase = Aborted
		}
		s.enter(m, phase)
		m.Failure, ended = f, true
	}
	return ended
}
