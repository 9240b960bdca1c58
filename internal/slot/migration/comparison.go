package migration

import (
	"fmt"
	"slices"
)

// Before a release, the two primaries compare the copy with the source's memory:
//
//  1. The target opens a round when it has caught up.
//  2. The source answers with a round of its own. That unit of its log is the mark. Both begin a checksum of the
//     values as of the mark, and one of the effects after it.
//  3. The target logs the checksum of its values. The source fences if its own is the same.
//  4. Both log the checksum of the effects up to the fence. The source releases if they are the same.
//
// A round is in the memory of one primary, so the next primary opens another. An older version opens none, and
// drops the fields that it does not know. The shards then compare only Move.Digest.

// Comparison is one shard's part in the comparison. Its JSON form is stored.
type Comparison struct {
	Round   uint64 `json:"round"`             // the version of the state that opened it
	Peer    uint64 `json:"peer,omitempty"`    // the other shard's round
	Values  string `json:"values,omitempty"`  // empty until it is complete
	Effects string `json:"effects,omitempty"` // logged at the fence
}

// Opens reports whether s is the state that opened the round of a move.
func (s *State) Opens(m *Move) bool {
	m = s.Find(m)
	return m != nil && m.Comparison.Round != 0 && m.Comparison.Round == s.Steps
}

// Supersedes reports whether s should replace other, which may be nil, in the view of another shard. Besides a
// later state, that is the same one without its rounds: an older primary has published it, and will complete none.
func (s *State) Supersedes(other *State) bool {
	return s.After(other) || !other.After(s) && other.hasRound() && !s.hasRound()
}

func (s *State) hasRound() bool {
	return slices.ContainsFunc(s.Records, func(m Move) bool { return m.Comparison.Round != 0 })
}

// Mismatch is the failure of a move whose copy differs from the source in some respect.
func Mismatch(m *Move, what string) Failure {
	return Failure{Reason: fmt.Sprintf("the copy on shard %d differs from shard %d: %s", m.Target, m.Source, what), Mismatch: true}
}

func (s *State) withComparison(m *Move, c Comparison) *State {
	next := s.edit()
	next.Find(m).Comparison = c
	return next.finish()
}

// compareAsTarget is the step of a target that has caught up.
func (s *State) compareAsTarget(m *Move, v *View) *State {
	own, open := v.Keys.Comparison(m)
	switch {
	case !open:
		return s.withComparison(m, Comparison{Round: s.Steps + 1})
	case own.Values != "" && own.Peer != m.Comparison.Peer:
		own.Effects = ""
		return s.withComparison(m, own)
	}
	return nil
}

// compareAndFence is the source's step while the target has caught up.
func (s *State) compareAndFence(m *Move, theirs Comparison, v *View) *State {
	own, open := v.Keys.Comparison(m)
	switch {
	case theirs.Round == 0:
		own = Comparison{}
	case !open || own.Peer != theirs.Round:
		return s.withComparison(m, Comparison{Round: s.Steps + 1, Peer: theirs.Round})
	case own.Values == "" || theirs.Peer != own.Round:
		return nil
	case own.Values != theirs.Values:
		return s.fail(m, Aborted, Mismatch(m, "the values are not the same"))
	}
	return s.change(m, Fenced, func(_ *State, m *Move) { m.FencedIn, m.Digest, m.Comparison = v.Epoch, v.Keys.Digest(&m.Slots), own })
}

// compareAndRelease is the source's decision once the target is ready.
func (s *State) compareAndRelease(m, theirs *Move) *State {
	switch own := m.Comparison; {
	case theirs.Digest != m.Digest:
		return s.fail(m, Aborted, Mismatch(m, "the numbers of keys are not the same"))
	case own.Round == 0:
	case theirs.Comparison.Peer != own.Round:
		return s.fail(m, Aborted, retry("shard %d failed over while it took over the slots", m.Target))
	case theirs.Comparison.Effects != own.Effects:
		return s.fail(m, Aborted, Mismatch(m, "the latest writes had different results"))
	}
	return s.change(m, Released, transfer)
}
