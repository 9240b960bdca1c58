package migration

import (
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// BehindError says that a shard's state lacks a step that the states of the others imply.
type BehindError struct {
	Shard, Slot int
	// Owner is the shard that has the slot in its highest generation. If it is Shard, the slot has no owner. Otherwise it has two.
	Owner int
}

func (e *BehindError) Error() string {
	if e.Shard == e.Owner {
		return fmt.Sprintf("slot %d has no owner: it belongs to shard %d, which does not have its keys", e.Slot, e.Shard)
	}
	return fmt.Sprintf("slot %d has two owners: shard %d has not released it to shard %d", e.Slot, e.Shard, e.Owner)
}

// Owners decides which shard's keys stand for each slot in a cut, which has one state of each shard. initial has
// the owners before any move. A slot that is released but not yet acquired belongs to the target. Shards
// without slots are left out of the result, and may be left out of the cut.
//
// Every slot must have exactly one owner, so acquire must imply release, and release must imply ready. Otherwise the error
// is a *BehindError if a later state of one shard could resolve it.
func Owners(initial *slot.Map, cut map[int]*State) (map[int]slot.Set, error) {
	newest, shards := slot.Map{}, slices.Sorted(maps.Keys(cut))
	for _, shard := range shards {
		newest.Merge(cut[shard].Claims)
	}
	newest.Merge(initial) // last: in a topology that a recovery has rebuilt, it may be wrong about slots that have moved since
	owners, assigned := map[int]slot.Set{}, slot.Set{}
	for _, shard := range shards {
		slots, err := cut[shard].share(&newest, cut)
		if err != nil {
			return nil, err
		}
		if !slots.Empty() {
			owners[shard], assigned = slots, assigned.Union(slots)
		}
	}
	for n := range slot.Count {
		if !assigned.Has(n) {
			owner, _ := newest.Owner(n)
			return nil, &BehindError{Shard: owner, Slot: n, Owner: owner}
		}
	}
	return owners, nil
}

// share returns the slots of which the shard has all keys in the newest generation.
func (s *State) share(newest *slot.Map, cut map[int]*State) (slot.Set, error) {
	slots := *s.owned
	for n := range s.owned.Slots() {
		switch owner, _ := newest.Owner(n); {
		case s.Claims.Generation(n) < newest.Generation(n):
			return slots, &BehindError{Shard: s.Number, Slot: n, Owner: owner}
		case owner != s.Number:
			return slots, fmt.Errorf("slot %d has two owners in generation %d: shards %d and %d", n, newest.Generation(n), owner, s.Number)
		}
	}
	for i := range s.Records {
		m := &s.Records[i]
		// An aborted attempt has the same generation as the next one, so the generation alone does not tell.
		if theirs := cut[m.Source].Find(m); m.Phase != Ready || theirs == nil || theirs.Phase != Released {
			continue
		}
		for n := range m.Slots.Slots() {
			if owner, _ := newest.Owner(n); owner == s.Number && newest.Generation(n) == m.Generation {
				slots.Add(n)
			}
		}
	}
	return slots, nil
}
