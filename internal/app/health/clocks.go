package health

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// Offset is how far a clock is ahead of the one that has read it, or behind if negative. It is a range, so that a slow
// answer makes it vague but never wrong.
type Offset struct {
	Min time.Duration `json:"min_ns"`
	Max time.Duration `json:"max_ns"`
}

// OffsetOf compares the local wall clock, as it is now, with one that has shown said at some moment between asked and
// answered, truncated to a multiple of step. The other times come from time.Now: their monotonic readings keep the
// result right if the local clock has been set in between.
func OffsetOf(said time.Time, step time.Duration, asked, answered, now time.Time) Offset {
	behind := now.Round(0).Sub(said)
	return Offset{Min: now.Sub(answered) - behind, Max: now.Sub(asked) + step - behind}
}

// Plus returns the offset of a third clock, which is at p from the clock that o describes.
func (o Offset) Plus(p Offset) Offset { return Offset{o.Min + p.Min, o.Max + p.Max} }

// From returns o as the clock at p would have measured it.
func (o Offset) From(p Offset) Offset { return Offset{o.Min - p.Max, o.Max - p.Min} }

// Certain returns the value in the range that is nearest to zero.
func (o Offset) Certain() time.Duration { return max(0, o.Min) + min(0, o.Max) }

// Agrees reports whether the whole range is within the tolerance.
func (o Offset) Agrees() bool { return max(o.Min.Abs(), o.Max.Abs()) <= condition.ClockOff }

func (o Offset) middle() time.Duration { return o.Min + (o.Max-o.Min)/2 }

// ClockReading is one clock. Readings that are compared have been taken by the same machine.
type ClockReading struct {
	Machine string // "" for the bucket
	Offset
}

// Skew says that a clock is wrong. The zero value says that nothing shows it to be.
type Skew struct {
	By        time.Duration // how far it is ahead of the witnesses, or behind if negative
	Witnesses []string      // which agree with each other; as in ClockReading.Machine
}

// Outvoted reports whether there are two witnesses. A single one may be wrong itself.
func (s Skew) Outvoted() bool { return len(s.Witnesses) >= 2 }

// SkewOf compares a clock with the largest group of clocks that certainly differs from it, unless more agree with it.
// The bucket breaks a tie, because machines tend to share their source of time.
func SkewOf(clock Offset, all []ClockReading) (s Skew) {
	group := func(with Offset) (names []string, weight int) {
		for _, other := range all {
			if other.From(with).Agrees() {
				if names, weight = append(names, other.Machine), weight+2; other.Machine == "" {
					weight++
				}
			}
		}
		return names, weight
	}
	_, needed := group(clock)
	for _, witness := range all {
		off := clock.From(witness.Offset)
		if names, weight := group(witness.Offset); off.Certain().Abs() > condition.ClockOff && weight >= max(1, needed) {
			s, needed = Skew{off.middle(), names}, weight+1
		}
	}
	return s
}

// Clocks returns the clocks that have been read. The bucket counts once, however many machines have read it.
func (in *Installation) Clocks() (all []ClockReading) {
	bucket := in.BucketClock
	for _, m := range in.Machines {
		if m.Clock == nil {
			continue
		}
		all = append(all, ClockReading{m.Name, *m.Clock})
		if v := m.Vitals; v != nil && v.BucketClock != nil {
			if o := m.Clock.Plus(*v.BucketClock); bucket == nil || o.Max-o.Min < bucket.Max-bucket.Min {
				bucket = &o
			}
		}
	}
	if bucket != nil {
		all = append(all, ClockReading{Offset: *bucket})
	}
	return all
}

// correction is what the checking machine must add to its own time, if its clock is outvoted. Otherwise that clock
// would make every mirror look silent, and every certificate expired.
func (in *Installation) correction() time.Duration {
	if in != nil {
		if s := SkewOf(Offset{}, in.Clocks()); s.Outvoted() {
			return -s.By
		}
	}
	return 0
}
