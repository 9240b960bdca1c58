package migration

import (
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot"
)

func recovered(shard int) Failure {
	return retry("shard %d was recovered from object storage", shard)
}

// FirstUnder returns an Initial state for a shard with an epoch base that it had before it joined a sharded
// cluster. Such a shard has nothing to compare.
func (s *State) FirstUnder(base int64) *State {
	next := *s
	next.Base = base
	return &next
}

// Under returns the state with which a term of an epoch base must begin: s, unless the shard was
// recovered since s was logged.
func (s *State) Under(base int64) *State {
	if base <= s.Base {
		return s
	}
	next := s.edit()
	next.Base, next.Comparing = base, true
	next.end(recovered(s.Number), func(*Move) bool { return true })
	return next.finish()
}

// Retired returns the state of a removed shard that has lost the end of its log, in which it forgot its moves.
func (s *State) Retired() *State {
	next := s.edit()
	next.Records, next.Comparing = nil, false
	return next.finish()
}

// acknowledge takes note of a recovered shard. The moves from it have had their steps already, by the same
// state. Those to it end here, and the slots that it has lost come back.
func (s *State) acknowledge(peer *State) *State {
	next := s.edit()
	next.Seen = map[int]int64{}
	maps.Copy(next.Seen, s.Seen)
	next.Seen[peer.Number] = peer.Base
	next.end(recovered(peer.Number), func(m *Move) bool { return m.Target == peer.Number })
	next.reconcile(peer)
	return next.finish()
}

// reconcile settles, in a state that is being edited, the moves to a peer that can acquire none of them any
// more. The slots that it lacks come back, and those that it has are released.
func (s *State) reconcile(peer *State) {
	for i := range s.Records {
		if m := &s.Records[i]; m.Phase == Released && m.Target == peer.Number && !peer.knows(m) {
			s.enter(m, Aborted)
			m.Failure, m.Reclaimed = retry("shard %d has lost the slots in a recovery", peer.Number), true
			s.learn(slot.Claim{Slots: m.Slots, Shard: s.Number, Generation: m.Generation + 1})
		}
	}
	s.yieldTo(peer)
}

// yieldTo releases, in a state that is being edited, the slots that a peer has acquired from it.
func (s *State) yieldTo(peer *State) {
	for i := range peer.Records {
		if m := &peer.Records[i]; m.Source == s.Number && m.acquired() {
			s.yield(*m)
		}
	}
}

// compare ends a recovery once all other shards have acknowledged it. Slots that have a higher generation
// elsewhere are released.
func (s *State) compare(v *View) *State {
	if v.Shards == nil {
		return nil
	}
	var peers []*State
	for _, n := range v.Shards {
		if n == s.Number {
			continue
		}
		peer := v.Peers[n]
		if peer == nil || peer.Seen[s.Number] != s.Base || peer.Base != s.Seen[n] {
			return nil
		}
		peers = append(peers, peer)
	}
	next := s.edit()
	next.Comparing = false
	for _, peer := range peers {
		next.reconcile(peer)
	}
	for _, peer := range peers {
		next.yieldTo(peer) // slots that have just come back may have gone to another peer since
	}
	// Only a shard that went back further than its sealed log has missed a move that all others have forgotten.
	for _, peer := range peers {
		if !next.outdatedBy(peer) {
			continue
		}
		for _, c := range peer.Claims.Claims() {
			if c.Shard != s.Number {
				id := fmt.Sprintf("recovery-%d-%d", c.Shard, c.Generation)
				next.yield(Move{ID: id, Attempt: Attempt{s.Base, next.Steps}, Slots: c.Slots, Source: s.Number, Target: c.Shard, Generation: c.Generation})
			}
		}
	}
	return next.finish()
}

// outdatedBy reports whether a peer knows a higher generation of one of the shard's slots.
func (s *State) outdatedBy(peer *State) bool {
	for n := range s.owned.Slots() {
		if peer.Claims.Generation(n) > s.Claims.Generation(n) {
			return true
		}
	}
	return false
}

// yield releases those slots of a move that a state which is being edited owns in a lower generation.
func (s *State) yield(m Move) {
	m.Slots = m.Slots.Intersect(*s.owned)
	for n := range m.Slots.Slots() {
		if s.Claims.Generation(n) >= m.Generation {
			m.Slots.Remove(n)
		}
	}
	if m.Slots.Empty() {
		return
	}
	s.enter(&m, Released)
	s.learn(m.claim())
	s.Records = append(slices.DeleteFunc(s.Records, func(r Move) bool { return r.Is(&m) }), m)
}
