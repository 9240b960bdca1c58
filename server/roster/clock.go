package roster

import "maps"

// Clock is a vector clock, by etcd member ID, that reveals an old copy of a member's data. A working member's entry
// rises every few seconds, and is stored with its data before others learn it. Entries of removed members stay.
type Clock map[uint64]uint64

// Merge returns the higher entries of both clocks.
func (c Clock) Merge(other Clock) Clock {
	merged := Clock{}
	maps.Copy(merged, c)
	for id, n := range other {
		merged[id] = max(merged[id], n)
	}
	return merged
}

// Outdates reports whether c proves that a member has run beyond the data with which stored was found.
func (c Clock) Outdates(stored Clock, member uint64) bool { return c[member] > stored[member] }

// Outgrown reports whether a machine that takes itself for the only voter has missed another voter's whole join.
// Unlike a Clock, this works with the reports of earlier versions.
func (s Survey) Outgrown(self Machine) bool {
	if voters := s.With(Voter); len(voters) != 1 || voters[0].ID != self.ID {
		return false
	}
	for id, other := range s.Statuses {
		m, _ := other.View.ByID(id)
		if _, known := s.ByID(id); !known && other.Clock == nil && other.View.Generation == s.Generation && other.View.Role(m) == Voter {
			return true
		}
	}
	return false
}

// Precedes reports whether v is from an etcd that lacks what known was read from. The revisions of a sole voter do not
// count, because an old copy of one continues them on its own.
func (v View) Precedes(known View) bool {
	return v.Generation < known.Generation || v.Generation == known.Generation && v.Revision < known.Revision && len(known.With(Voter)) > 1
}
