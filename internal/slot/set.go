package slot

import (
	"fmt"
	"iter"
	"math/bits"
	"strconv"
	"strings"
)

// Set is a set of slots. The zero value is empty, and sets can be compared with ==.
// Its text form, which is stored, lists ranges in order: "0-99,512".
type Set struct{ words [Count / 64]uint64 }

// Range is the slots from First to Last, both included.
type Range struct{ First, Last int }

// SetOf returns the set of the slots in ranges.
func SetOf(ranges ...Range) (s Set) {
	for _, r := range ranges {
		for i := r.First; i <= r.Last; i++ {
			s.Add(i)
		}
	}
	return s
}

// All returns the set of all slots.
func All() Set { return SetOf(Range{0, Count - 1}) }

// Split divides all slots into n consecutive ranges whose sizes differ by at most one, as
// redis-cli --cluster create does. n is between 1 and Count.
func Split(n int) []Range {
	start := func(i int) int { return (2*i*Count + n) / (2 * n) }
	ranges := make([]Range, n)
	for i := range ranges {
		ranges[i] = Range{start(i), start(i+1) - 1}
	}
	return ranges
}

// Has reports whether the set contains a slot.
func (s *Set) Has(slot int) bool { return s.words[slot/64]>>(slot%64)&1 != 0 }

// Add adds a slot.
func (s *Set) Add(slot int) { s.words[slot/64] |= 1 << (slot % 64) }

// Remove removes a slot.
func (s *Set) Remove(slot int) { s.words[slot/64] &^= 1 << (slot % 64) }

// Len returns the number of slots.
func (s Set) Len() (n int) {
	for _, w := range s.words {
		n += bits.OnesCount64(w)
	}
	return n
}

// Empty reports whether the set has no slots.
func (s Set) Empty() bool { return s == Set{} }

// Union returns the slots that are in s or t.
func (s Set) Union(t Set) Set {
	for i := range s.words {
		s.words[i] |= t.words[i]
	}
	return s
}

// Intersect returns the slots that are in both s and t.
func (s Set) Intersect(t Set) Set {
	for i := range s.words {
		s.words[i] &= t.words[i]
	}
	return s
}

// Minus returns the slots that are in s and not in t.
func (s Set) Minus(t Set) Set {
	for i := range s.words {
		s.words[i] &^= t.words[i]
	}
	return s
}

// Slots yields the slots in order.
func (s Set) Slots() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range s.words {
			for w := s.words[i]; w != 0; w &= w - 1 {
				if !yield(i*64 + bits.TrailingZeros64(w)) {
					return
				}
			}
		}
	}
}

// Ranges returns the fewest ranges that cover the set, in order.
func (s Set) Ranges() (ranges []Range) {
	for slot := range s.Slots() {
		if last := len(ranges) - 1; last >= 0 && ranges[last].Last == slot-1 {
			ranges[last].Last = slot
		} else {
			ranges = append(ranges, Range{slot, slot})
		}
	}
	return ranges
}

// String returns "first-last", or the number of a single slot.
func (r Range) String() string {
	if r.First == r.Last {
		return strconv.Itoa(r.First)
	}
	return fmt.Sprintf("%d-%d", r.First, r.Last)
}

// String returns the text form.
func (s Set) String() string {
	var parts []string
	for _, r := range s.Ranges() {
		parts = append(parts, r.String())
	}
	return strings.Join(parts, ",")
}

// ParseSet reads the text form. Ranges may be in any order, and separated by commas or spaces.
func ParseSet(text string) (s Set, err error) {
	for _, part := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.Atoi(from)
		last, errLast := strconv.Atoi(to)
		if errFirst != nil || errLast != nil || first > last || last >= Count {
			return Set{}, fmt.Errorf("%q is not a slot or a range of slots between 0 and %d", part, Count-1)
		}
		for i := first; i <= last; i++ {
			s.Add(i)
		}
	}
	return s, nil
}

// MarshalText implements encoding.TextMarshaler.
func (s Set) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Set) UnmarshalText(text []byte) (err error) {
	*s, err = ParseSet(string(text))
	return err
}
