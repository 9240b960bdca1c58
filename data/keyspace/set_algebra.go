package keyspace

import (
	"cmp"
	"slices"
	"strconv"
)

// The operations on several sets take them as they were looked up: nil is the set of
// a key that is absent, and one set may be there several times.

// Intersect calls fn with every member that all of sets, at least one, have, until it
// returns false. Members are valid as in EachStable.
func Intersect(sets []*Set, fn func(member []byte) bool) {
	if slices.Contains(sets, nil) {
		return
	}
	bySize := slices.Clone(sets)
	slices.SortStableFunc(bySize, func(a, b *Set) int { return cmp.Compare(a.Len(), b.Len()) })
	smallest := bySize[0]
	others := slices.DeleteFunc(bySize[1:], func(s *Set) bool { return s == smallest })
	smallest.EachStable(func(member []byte) bool {
		for _, s := range others {
			if !s.Contains(member) {
				return true
			}
		}
		return fn(member)
	})
}

// Intersection is a new set of what Intersect finds; it is in no database yet.
func (ks *Keyspace) Intersection(sets []*Set) *Set {
	if !slices.ContainsFunc(sets, func(s *Set) bool { return s == nil || s.Encoding() != "intset" || s.Len() > ks.cfg.SetMaxIntsetEntries }) {
		return ks.intersectInts(sets)
	}
	out, onlyInts := ks.NewSet(), true
	if !slices.Contains(sets, nil) && slices.MinFunc(sets, bySize).Encoding() != "intset" {
		out.width = 0
	}
	var members [][]byte
	Intersect(sets, func(member []byte) bool {
		onlyInts = onlyInts && canonicalInt(member)
		members = append(members, member)
		return true
	})
	out.fill(members)
	if onlyInts && out.Encoding() != "intset" && out.Len() <= ks.cfg.SetMaxIntsetEntries {
		out.toIntset()
	}
	return out
}

// intersectInts is Intersection of sets in intset form, whose result has that form too.
func (ks *Keyspace) intersectInts(sets []*Set) *Set {
	smallest := slices.MinFunc(sets, bySize)
	common := make([]int64, smallest.Len())
	for i := range common {
		common[i] = intAt(smallest.packed, int(smallest.width), i)
	}
	for _, s := range sets {
		if s != smallest {
			common = intsAmong(common, s.packed, int(s.width))
		}
	}
	out := ks.NewSet()
	if n := len(common); n > 0 {
		width := max(intWidth(common[0]), intWidth(common[n-1]))
		out.packed, out.n, out.width = packedGrow(nil, n*width)[:n*width], uint32(n), uint8(width)
		for i, v := range common {
			putInt(out.packed, width, i, v)
		}
		out.reckon()
	}
	return out
}

// intsAmong keeps those of the ascending values that are in the intset p.
func intsAmong(values []int64, p []byte, width int) []int64 {
	kept := values[:0]
	for _, v := range values {
		if len(p) > 0 && intAt(p, width, 0) < v {
			i, _ := intSearch(p, width, v)
			p = p[i*width:]
		}
		if len(p) > 0 && intAt(p, width, 0) == v {
			kept, p = append(kept, v), p[width:]
		}
	}
	return kept
}

// Union is a new set of what any of sets has; it is in no database yet.
func (ks *Keyspace) Union(sets []*Set) *Set {
	out := ks.NewSet()
	if sets = withoutNil(sets); len(sets) > 0 {
		out.reserveFor(slices.MaxFunc(sets, bySize))
	}
	for _, s := range sets {
		out.addEach(s)
	}
	return out
}

// Difference is a new set of what the first of sets, at least one, has and no other;
// it is in no database yet.
func (ks *Keyspace) Difference(sets []*Set) *Set {
	out := ks.NewSet()
	first, others := sets[0], withoutNil(sets[1:])
	switch {
	case first == nil || slices.Contains(others, first):
	case probeEach(first.Len(), others):
		slices.SortStableFunc(others, func(a, b *Set) int { return bySize(b, a) })
		var members [][]byte
		first.EachStable(func(member []byte) bool {
			if !slices.ContainsFunc(others, func(s *Set) bool { return s.Contains(member) }) {
				members = append(members, member)
			}
			return true
		})
		out.fill(members)
	default:
		out.reserveFor(first)
		out.addEach(first)
		for _, s := range others {
			s.Each(func(member []byte) bool {
				out.Remove(member)
				return out.Len() > 0
			})
		}
	}
	return out
}

// probeEach decides how to subtract others from a set of n members: by looking each
// member up in all the others, or by taking the others' members out of a copy. It is
// Redis's decision, since the second way leaves a set of the form that the copy had.
func probeEach(n int, others []*Set) bool {
	probes, copies := n, n
	for _, s := range others {
		probes += n
		copies += s.Len()
	}
	return probes/2 <= copies
}

func bySize(a, b *Set) int { return cmp.Compare(a.Len(), b.Len()) }

func withoutNil(sets []*Set) []*Set {
	return slices.DeleteFunc(slices.Clone(sets), func(s *Set) bool { return s == nil })
}

// EachStable is Each with members that stay valid until the set changes, in every form.
func (s *Set) EachStable(fn func(member []byte) bool) {
	ints, width, ok := s.Ints()
	if !ok {
		s.Each(fn)
		return
	}
	digits := make([]byte, 0, min(s.Len(), 512)*longestInt(ints, width))
	for i := range s.Len() {
		start := len(digits)
		if digits = strconv.AppendInt(digits, intAt(ints, width, i), 10); !fn(slices.Clip(digits[start:])) {
			return
		}
	}
}

// The methods below build a result, which is in no database and so needs no undo steps.

// reserve prepares an empty set for at least n distinct members, of which sample is one. If they cannot
// have a compact form, it skips those forms and the growth of the table.
func (s *Set) reserve(n int, sample []byte) {
	if cfg := s.home.cfg; n > cfg.SetMaxListpackEntries && (n > cfg.SetMaxIntsetEntries || !canonicalInt(sample)) {
		s.toTable()
		s.members.expect(n)
	}
}

// reserveFor prepares an empty set for at least the members of other.
func (s *Set) reserveFor(other *Set) {
	other.Each(func(member []byte) bool {
		s.reserve(other.Len(), member)
		return false
	})
}

// fill adds distinct members to an empty set.
func (s *Set) fill(members [][]byte) {
	if len(members) > 0 {
		s.reserve(len(members), members[0])
	}
	for _, m := range members {
		s.include(m)
	}
	s.reckon()
}

// addEach adds the members of other.
func (s *Set) addEach(other *Set) {
	other.Each(func(member []byte) bool {
		s.include(member)
		return true
	})
	s.reckon()
}

// include is Add, but may leave it to the caller to update the accounts.
func (s *Set) include(member []byte) {
	if s.members != nil {
		s.members.addMember(nil, member)
	} else {
		s.Add(member)
	}
}
