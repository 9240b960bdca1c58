package heapmove

import (
	"math"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/sizeclass"
)

// A Mover is one pass of defragmentation. It is not safe for concurrent use.
type Mover struct {
	census   *census // nil: everything moves
	counting bool
	least    int64
	moved    int64

	work   int // left in this step
	paused bool
	loops  int     // calls of Each so far in the current visit
	resume []place // where the last step paused, innermost first
}

// place is an index in one of the loops of a visit.
type place struct{ loop, index int }

// bytesPerWork is how much can be copied in the time that it takes to reach an object.
const bytesPerWork = 128

// New begins a pass, which moves nothing unless it expects to recover more than least bytes. It should follow a
// collection, because garbage still occupies its slots.
func New(least int64) *Mover {
	return &Mover{census: newCensus(objectsBySize()), counting: true, least: least}
}

// Forced begins a pass that moves every object in a single walk. It is for tests.
func Forced() *Mover { return &Mover{} }

// Moved is the number of objects that have been copied.
func (m *Mover) Moved() int64 { return m.moved }

// Emptied is the size of the spans whose objects a pass of New has all copied.
func (m *Mover) Emptied() int64 { return m.census.emptied }

// Unbounded is the work of a step that completes a walk.
const Unbounded = math.MaxInt

// Step continues the pass for about as long as it takes to reach work objects, and reports whether it has more steps.
func (m *Mover) Step(work int, walk func(*Mover)) (more bool) {
	m.work, m.paused, m.loops = work, false, 0
	if walk(m); m.paused {
		return true
	}
	more = m.counting && m.census.plan() > m.least
	m.counting, m.resume = false, nil
	return more
}

// Each calls visit with the indexes below n, in descending order. A step can pause before any of them. Calls may be
// nested and may follow each other.
func (m *Mover) Each(n int, visit func(i int)) {
	loop, i := m.loops, n-1
	if m.loops++; m.paused {
		return
	}
	if last := len(m.resume) - 1; last >= 0 {
		switch at := m.resume[last]; {
		case loop < at.loop:
			return
		case at.index < n:
			i, m.resume = at.index, m.resume[:last]
		default:
			m.resume = m.resume[:0]
		}
	}
	for ; i >= 0; i-- {
		if m.paused = m.work <= 0 && len(m.resume) == 0; !m.paused {
			m.loops = 0
			visit(i)
		}
		if m.paused {
			m.resume = append(m.resume, place{loop, i})
			break
		}
		m.work, m.resume = m.work-1, m.resume[:0]
	}
	m.loops = loop + 1
}

// Skipping reports whether the walk is in a part that belongs to an earlier or a later step. Nothing moves there.
func (m *Mover) Skipping() bool { return m.paused || len(m.resume) > 0 }

// Spend counts other work of the walk toward the step.
func (m *Mover) Spend(work int) { m.work -= work }

// leaves visits an allocation, and reports whether to copy it.
func (m *Mover) leaves(p unsafe.Pointer, bytes int, traced bool) bool {
	if p == nil || bytes == 0 || bytes >= sizeclass.Large || m.Skipping() {
		return false
	}
	if m.work--; m.counting {
		m.census.count(classOf(bytes, traced), uintptr(p))
		return false
	}
	return m.census == nil || m.census.leaves(classOf(bytes, traced), uintptr(p))
}

func (m *Mover) arrived(p unsafe.Pointer, bytes int, traced bool) {
	m.moved++
	if m.work -= 1 + bytes/bytesPerWork; m.census != nil {
		m.census.arrived(classOf(bytes, traced), uintptr(p))
	}
}

// Struct returns p or a shallow copy. p is nil or a whole allocation that has pointers.
func Struct[T any](m *Mover, p *T) *T {
	bytes := int(unsafe.Sizeof(*p))
	if !m.leaves(unsafe.Pointer(p), bytes, true) {
		return p
	}
	moved := new(*p)
	m.arrived(unsafe.Pointer(moved), bytes, true)
	return moved
}

// Plain returns s or a copy with the same capacity. s is a whole allocation without pointers.
func Plain[T any](m *Mover, s []T) []T { return slice(m, s, false) }

// Traced is Plain for elements that have pointers.
func Traced[T any](m *Mover, s []T) []T { return slice(m, s, true) }

func slice[T any](m *Mover, s []T, traced bool) []T {
	bytes := cap(s) * int(unsafe.Sizeof(s[0]))
	if !m.leaves(unsafe.Pointer(unsafe.SliceData(s)), bytes, traced) {
		return s
	}
	moved := append(make([]T, 0, cap(s)), s...)
	m.arrived(unsafe.Pointer(unsafe.SliceData(moved)), bytes, traced)
	return moved
}

// String is Plain for a string.
func String(m *Mover, s string) string {
	if len(s) <= 1 { // the runtime has these in a table
		return s
	}
	return unsafe.String(unsafe.SliceData(Plain(m, unsafe.Slice(unsafe.StringData(s), len(s)))), len(s))
}
