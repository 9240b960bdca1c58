// Package wallclock decides whether a wall clock can be trusted. Its witnesses are other machines and the bucket.
// [Vote] is the decision, and [Clock] applies it to a running process, whose clock may be stepped at any moment.
package wallclock

import (
	"slices"
	"time"
)

// Tolerance is how far two clocks may differ and still agree.
const Tolerance = 30 * time.Second

// Bucket is the name of the object store as a witness.
const Bucket = ""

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
func (o Offset) Agrees() bool { return max(o.Min.Abs(), o.Max.Abs()) <= Tolerance }

func (o Offset) middle() time.Duration { return o.Min + (o.Max-o.Min)/2 }

// Reading is one clock. Readings that are compared have been taken by the same machine.
type Reading struct {
	Name string // of a machine or a node, or Bucket
	Offset
}

// Skew says that a clock is wrong. The zero value says that nothing shows it to be.
type Skew struct {
	By        time.Duration // how far it is ahead of the witnesses, or behind if negative
	Witnesses []string      // which agree with each other; as in Reading.Name
}

// Outvoted reports whether there are two witnesses. A single one may be wrong itself.
func (s Skew) Outvoted() bool { return len(s.Witnesses) >= 2 }

// SkewOf compares a clock with the largest group of clocks that certainly differs from it, unless more agree with it.
// The bucket breaks a tie, because machines tend to share their source of time.
func SkewOf(clock Offset, all []Reading) (s Skew) {
	group := func(with Offset) (names []string, weight int) {
		for _, other := range all {
			if other.From(with).Agrees() {
				if names, weight = append(names, other.Name), weight+2; other.Name == Bucket {
					weight++
				}
			}
		}
		return names, weight
	}
	_, needed := group(clock)
	for _, witness := range all {
		off := clock.From(witness.Offset)
		if names, weight := group(witness.Offset); off.Certain().Abs() > Tolerance && weight >= max(1, needed) {
			s, needed = Skew{off.middle(), names}, weight+1
		}
	}
	return s
}

// Verdict is what the witnesses say about a clock.
type Verdict uint8

// The verdicts.
const (
	NoWitness Verdict = iota // no other clock could be read, so this one is believed
	Confirmed                // a witness agrees, and no larger group disagrees
	Disputed                 // a single witness disagrees; either may be wrong, so the clock is believed
	Ahead                    // outvoted
	Behind                   // outvoted
	Unchecked                // no vote has been taken since the start, or since the last step
)

func (v Verdict) String() string {
	return [...]string{"no-witness", "confirmed", "disputed", "ahead", "behind", "unchecked"}[v]
}

// Outvoted reports whether the clock is known to be wrong.
func (v Verdict) Outvoted() bool { return v == Ahead || v == Behind }

// Believed reports whether a process may act on the clock.
func (v Verdict) Believed() bool { return v != Unchecked && !v.Outvoted() }

// Vote decides on the local clock, from its readings of the others. The Skew is set if it is outvoted or disputed.
func Vote(others []Reading) (Verdict, Skew) {
	switch s := SkewOf(Offset{}, append(slices.Clip(others), Reading{Name: "this machine"})); {
	case s.Outvoted() && s.By > 0:
		return Ahead, s
	case s.Outvoted():
		return Behind, s
	case s.By != 0:
		return Disputed, s
	case slices.ContainsFunc(others, Reading.Agrees):
		return Confirmed, s
	}
	return NoWitness, Skew{}
}
