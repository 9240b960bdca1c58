package migration

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Access is what a shard does with a request for a slot.
type Access uint8

const (
	// Serve: the shard executes it.
	Serve Access = iota
	// Hold: it waits, because the slot's owner is being decided.
	Hold
	// Elsewhere: the slot is not this shard's.
	Elsewhere
)

// State is one shard's slots and moves. It is immutable: a change returns another one. Its JSON form is stored.
type State struct {
	stored
	owned *slot.Set
	*derived
}

type stored struct {
	Number int    `json:"shard"`
	Steps  uint64 `json:"version"`
	// Base is the shard's epoch base, which every recovery raises.
	Base int64 `json:"base,omitempty"`
	// Comparing: the shard was recovered, and has not heard from all others yet.
	Comparing bool `json:"comparing,omitempty"`
	// Seen is the acknowledged base of each other shard that has one.
	Seen    map[int]int64 `json:"seen,omitempty"`
	Claims  *slot.Map     `json:"claims"`
	Records []Move        `json:"moves,omitempty"`
}

// derived is what follows from the claims and moves.
type derived struct{ served, held, hidden, frozen, kept slot.Set }

// Initial returns the state of a shard that owns slots in generation 1.
func Initial(shard int, slots slot.Set) *State {
	s := &State{stored: stored{Number: shard, Claims: &slot.Map{}}, owned: &slots}
	s.Claims.Learn(slot.Claim{Slots: slots, Shard: shard, Generation: 1})
	return s.finish()
}

// Shard returns the shard's number.
func (s *State) Shard() int { return s.Number }

// Version counts the changes of the state, except for those of Advance.
func (s *State) Version() uint64 { return s.Steps }

// After reports whether s is a later state of its shard than other, which may be nil.
func (s *State) After(other *State) bool {
	return other == nil || s.Base > other.Base || s.Base == other.Base && s.Steps > other.Steps
}

// Map returns the shard's own slots, and where the released ones went. It must not be changed.
func (s *State) Map() *slot.Map { return s.Claims }

// Owned returns the shard's slots, including those that it holds requests for.
func (s *State) Owned() slot.Set { return *s.owned }

// Access takes constant time.
func (s *State) Access(slot int) Access {
	switch {
	case s.served.Has(slot):
		return Serve
	case s.held.Has(slot):
		return Hold
	}
	return Elsewhere
}

// SameAccess reports whether other differs from s at most by Advance. It takes constant time.
func (s *State) SameAccess(other *State) bool { return other != nil && s.derived == other.derived }

// Hidden returns the slots whose keys no client sees: incoming ones, and those that are yet to be deleted.
func (s *State) Hidden() slot.Set { return s.hidden }

// Incoming returns the hidden slots that the shard is receiving, or has given up on.
func (s *State) Incoming() (slots slot.Set) {
	for i := range s.Records {
		if m := &s.Records[i]; m.Target == s.Number && !m.acquired() {
			slots = slots.Union(m.Slots)
		}
	}
	return slots
}

// Frozen returns the slots whose keys are visible and must not change, by expiry and eviction either.
func (s *State) Frozen() slot.Set { return s.frozen }

// Kept returns the hidden slots whose keys a flush must leave, because they may be the only copy.
func (s *State) Kept() slot.Set { return s.kept }

// Moves returns the shard's moves, oldest first. They must not be changed.
func (s *State) Moves() []Move { return s.Records }

// Find returns the shard's record of the same attempt as m, or nil. It must not be changed. s may be nil.
func (s *State) Find(m *Move) *Move {
	if s != nil {
		for i := range s.Records {
			if s.Records[i].Is(m) {
				return &s.Records[i]
			}
		}
	}
	return nil
}

// Has reports whether the shard has a move in a phase. s may be nil.
func (s *State) Has(p Phase) bool {
	for i := 0; s != nil && i < len(s.Records); i++ {
		if s.Records[i].Phase == p {
			return true
		}
	}
	return false
}

// Undecided reports whether the shard has a move of which it knows no outcome yet. s may be nil.
func (s *State) Undecided() bool {
	return s != nil && slices.ContainsFunc(s.Records, func(m Move) bool { return m.Undecided() })
}

// LogNeeded returns the entry after which a target may still read this shard's log.
func (s *State) LogNeeded() (after uint64, needed bool) {
	for i := range s.Records {
		if m := &s.Records[i]; m.Source == s.Number && m.Undecided() && (!needed || m.From < after) {
			after, needed = m.From, true
		}
	}
	return after, needed
}

// busy reports whether one of the slots is part of a move.
func (s *State) busy(slots *slot.Set) bool {
	for i := range s.Records {
		if !s.Records[i].Slots.Intersect(*slots).Empty() {
			return true
		}
	}
	return false
}

// knows reports whether the shard has heard of a move's generation, or a later one, for all of its slots.
func (s *State) knows(m *Move) bool {
	for n := range m.Slots.Slots() {
		if s.Claims.Generation(n) < m.Generation {
			return false
		}
	}
	return true
}

// edit returns the next version, to be changed and then finished.
func (s *State) edit() *State {
	next := *s
	next.Steps++
	next.Records = slices.Clone(s.Records)
	return &next
}

// enter puts a record of a state that is being edited into a phase.
func (s *State) enter(m *Move, p Phase) { m.Phase, m.Since = p, s.Steps }

// learn records a claim in a state that is being edited.
func (s *State) learn(c slot.Claim) {
	claims, owned := *s.Claims, *s.owned
	claims.Learn(c)
	for n := range c.Slots.Slots() {
		if shard, _ := claims.Owner(n); shard == s.Number {
			owned.Add(n)
		} else {
			owned.Remove(n)
		}
	}
	s.Claims, s.owned = &claims, &owned
}

// finish computes the derived sets.
func (s *State) finish() *State {
	d := &derived{}
	for i := range s.Records {
		m := &s.Records[i]
		switch m.Phase {
		case Fenced:
			d.held, d.frozen = d.held.Union(m.Slots), d.frozen.Union(m.Slots)
		case Ready:
			d.held = d.held.Union(m.Slots)
			fallthrough
		case Released:
			d.kept = d.kept.Union(m.Slots)
			fallthrough
		case Following, CaughtUp, Dropped, Deleting:
			d.hidden = d.hidden.Union(m.Slots)
		case Copying:
			if m.Target == s.Number {
				d.hidden = d.hidden.Union(m.Slots)
			}
		}
	}
	if s.Comparing {
		d.held, d.frozen = d.held.Union(*s.owned), *s.owned
	}
	d.served = s.owned.Minus(d.held)
	if broken.Is(broken.ServedAfterFence) {
		d.served = d.served.Union(d.kept.Minus(d.held))
	}
	s.derived = d
	return s
}

// MarshalJSON implements json.Marshaler.
func (s *State) MarshalJSON() ([]byte, error) { return json.Marshal(&s.stored) }

// UnmarshalJSON implements json.Unmarshaler.
func (s *State) UnmarshalJSON(text []byte) error {
	var st stored
	if err := json.Unmarshal(text, &st); err != nil {
		return err
	}
	if st.Claims == nil || st.Number < 0 {
		return errors.New("slot ownership without a shard or its claims")
	}
	for i := range st.Records {
		if m := &st.Records[i]; !m.valid(st.Number) {
			return fmt.Errorf("move %q from shard %d to shard %d cannot be in phase %q on shard %d", m.ID, m.Source, m.Target, m.Phase, st.Number)
		}
	}
	owned := st.Claims.Owned(st.Number)
	*s = State{stored: st, owned: &owned}
	s.finish()
	return nil
}

func (m *Move) valid(shard int) bool {
	switch m.Phase {
	case Copying:
		return (m.Source == shard) != (m.Target == shard)
	case Fenced, Released, Deleting, Deleted, Aborted:
		return m.Source == shard && m.Target != shard
	case Following, CaughtUp, Ready, Acquired, Settled, Dropped:
		return m.Target == shard && m.Source != shard
	}
	return false
}

// Parse reads the JSON form.
func Parse(text []byte) (*State, error) {
	s := &State{}
	if err := s.UnmarshalJSON(text); err != nil {
		return nil, err
	}
	return s, nil
}

// Encode returns the JSON form.
func (s *State) Encode() []byte {
	text, err := s.MarshalJSON()
	if err != nil {
		panic(err) // it has only numbers and strings
	}
	return text
}
