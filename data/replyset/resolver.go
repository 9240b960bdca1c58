package replyset

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// Resolver puts the values back into a change with references while its unit is replayed. The zero value is ready, and
// keeps its buffers from one change to the next.
type Resolver struct {
	change Change
	holes  []hole // in the order of effects until End
	filled int    // holes
	failed bool
	values []byte
	update []byte
}

// hole is a place in Change.Update that lacks a value.
type hole struct {
	Source
	number   int // in the order of the replies
	at       int
	effects  uint64
	from, to int // in Resolver.values
}

// Begin precedes the unit's first effect. c must stay valid until End.
func (r *Resolver) Begin(c Change) {
	r.change, r.holes, r.filled, r.values = c, r.holes[:0], 0, r.values[:0]
	r.failed = !r.findHoles()
	slices.SortFunc(r.holes, func(a, b hole) int { return cmp.Compare(a.effects, b.effects) })
}

func (r *Resolver) findHoles() bool {
	var ignored, gap uint64
	_, literal, ok := parse(r.change.Update, &ignored, &ignored, &ignored)
	if !ok || len(r.change.References) < checksumSize {
		return false
	}
	for b := r.change.References[checksumSize:]; len(b) > 0; {
		h := hole{number: len(r.holes)}
		if b, ok = parseNumbers(b, &gap, &h.effects); !ok || gap > uint64(len(literal)) {
			return false
		}
		if h.Source, b, ok = parseSource(b); !ok {
			return false
		}
		literal = literal[gap:]
		h.at = len(r.change.Update) - len(literal)
		r.holes = append(r.holes, h)
	}
	return true
}

// Read precedes each effect, up to and including the change itself. v has the state after so many effects.
func (r *Resolver) Read(v Values, effects int) {
	for ; !r.failed && r.filled < len(r.holes) && r.holes[r.filled].effects == uint64(effects); r.filled++ {
		h, ok := &r.holes[r.filled], false
		h.from = len(r.values)
		r.values, ok = v.Append(r.values, h.Source, MaxRecord-h.from)
		h.to = len(r.values)
		r.failed = !ok || h.to >= MaxRecord
	}
}

// End returns the change for Set.Apply, which is valid until the next End. If any value is missing or differs from the
// primary's, it still has its references.
func (r *Resolver) End() Change {
	c := r.change
	r.change = Change{}
	defer clear(r.holes) // they point into the entry
	if r.failed || r.filled < len(r.holes) {
		return c
	}
	slices.SortFunc(r.holes, func(a, b hole) int { return a.number - b.number })
	var sum checksum
	b, read := r.update[:0], 0
	for _, h := range r.holes {
		value := r.values[h.from:h.to]
		sum.add(h.Kind, value)
		b, read = append(append(b, c.Update[read:h.at]...), value...), h.at
	}
	r.update = append(b, c.Update[read:]...)
	if uint64(sum) != binary.BigEndian.Uint64(c.References) && !broken.Is(broken.UncheckedReference) {
		return c
	}
	return Change{Update: r.update, Session: c.Session}
}
