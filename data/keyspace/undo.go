package keyspace

import (
	"errors"
	"math"
	"slices"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// ErrUndoLimit means that a change was not made because undoing it would need too much memory.
var ErrUndoLimit = errors.New("keyspace: the undo log would exceed its memory limit")

// Undo is the undo log of a Keyspace. Between Begin and Commit it records how to revert every change.
// See "Undo" in the package comment.
type Undo struct {
	ks           *Keyspace
	bytes, limit int64
	irreversible bool
	reverting    bool

	// Each type of step has a stack of its own, so that recording a step allocates nothing.
	used   []stepStack // those that are not empty
	order  []uint8     // for each step, the index of its stack in used
	buffer []byte      // for copies, see copyOf
	funcs  stack[funcStep]
	maps   []any // a *stack for each type of ordered map
	keyLog
	valueLog
	listLog
	zsetLog
	streamLog
	shardLog

	marked  []*box // those whose state has undo bits
	garbage int64  // bytes of created boxes in marked that have been deleted again
}

// Undo returns the undo log.
func (ks *Keyspace) Undo() *Undo {
	if ks.undo == nil {
		ks.undo = &Undo{ks: ks, limit: math.MaxInt64}
		ks.undo.onUndo = ks.undo.add
	}
	return ks.undo
}

// Begin opens the log, unless it is open. Reclaim does nothing until it is closed.
func (u *Undo) Begin() {
	if !u.Open() {
		u.ks.recording = u
		u.saveShard()
	}
}

// Open reports whether changes are being recorded.
func (u *Undo) Open() bool { return u.ks.recording != nil }

// Bytes is the memory that the log holds. It leaves out deleted data that existed before Begin, and
// deleted elements that were arguments of commands, which the limit on a unit's effects bounds.
func (u *Undo) Bytes() int64 { return u.bytes }

// refusal is the panic that Try recovers.
type refusal struct{}

// Try calls fn, and stops it with ErrUndoLimit before a copy or a bulk removal that would take Bytes above limit.
// A value may be half changed then, so Rollback must follow. Small steps are never refused.
func (u *Undo) Try(limit int64, fn func()) (err error) {
	outer := u.limit
	u.limit = limit
	defer func() {
		refused := u.limit == refusing
		if u.limit = outer; refused { // any other panic keeps its stack
			_ = recover().(refusal)
			err = ErrUndoLimit
		}
	}()
	fn()
	return nil
}

// refusing is the limit while a refusal unwinds the stack.
const refusing = math.MinInt64

// reserve stops the function that Try has called unless n more bytes fit. u may be nil.
func (u *Undo) reserve(n int) {
	if u != nil && u.bytes+int64(n) > u.limit {
		u.limit = refusing
		panic(refusal{})
	}
}

// Commit closes the log, if it is open, and keeps the changes.
func (u *Undo) Commit() {
	if !u.Open() {
		return
	}
	u.stopRecording()
	for _, s := range u.flushed {
		s.dropArenas()
	}
	u.reset()
}

// Rollback closes the log and reverts all changes since Begin. It returns false, and reverts nothing, if the log is
// not open or if the ownership of slots has changed. It calls Keyspace.BeforeChange, but not Keyspace.Added.
func (u *Undo) Rollback() bool {
	if !u.Open() || u.irreversible {
		u.Commit()
		return false
	}
	u.stopRecording()
	for _, b := range u.marked {
		if b.state&imaged != 0 {
			b.finishReading()
			u.ks.WillChange(b.keyBytes(), Ref{h: &b.header}.Object())
		}
	}
	u.reverting = true
	for _, i := range slices.Backward(u.order) {
		u.used[i].revertLast(u)
	}
	u.reverting = false
	u.restoreShard()
	u.reset()
	return true
}

func (u *Undo) stopRecording() {
	u.ks.recording = nil
	u.ks.hookShard(nil)
}

func (u *Undo) reset() {
	for _, s := range u.used {
		s.reset()
	}
	for _, b := range u.marked {
		b.state &= placeStates
	}
	u.used, u.buffer = u.used[:0], u.buffer[:0]
	u.order, u.marked, u.treePath = emptied(u.order), emptied(u.marked), emptied(u.treePath)
	u.flushed, u.rewritten = nil, nil
	u.bytes, u.garbage, u.inserted, u.irreversible = 0, 0, 0, false
}

// cannotUndo precedes a change for which there is no step.
func (ks *Keyspace) cannotUndo() {
	if ks.recording != nil {
		ks.recording.irreversible = true
	}
}

// pauseUndo stops recording until resume is called.
func (ks *Keyspace) pauseUndo() (resume func()) {
	u := ks.recording
	ks.recording = nil
	return func() { ks.recording = u }
}

// undoBuffer is the most bytes of each buffer that are kept for the next unit.
const undoBuffer = 32 << 10

func emptied[T any](s []T) []T {
	if cap(s)*int(unsafe.Sizeof(s[0])) > undoBuffer {
		return nil
	}
	clear(s)
	return s[:0]
}

// copyOf returns a copy of b that is valid while the log is open.
func (u *Undo) copyOf(b []byte) []byte {
	u.bytes += int64(len(b))
	if len(b) > cap(u.buffer)-len(u.buffer) {
		if len(b) > undoBuffer/2 || len(b) > undoBuffer/8 && u.buffer != nil {
			return large.Clone(b, 0)
		}
		u.buffer = make([]byte, 0, undoBuffer)
	}
	u.buffer = append(u.buffer, b...)
	return u.buffer[len(u.buffer)-len(b):]
}

// withCapacity returns s, or a copy of it, with a capacity of exactly n.
func withCapacity[T any](s []T, n int) []T {
	switch n {
	case cap(s):
		return s
	case 0:
		return nil
	}
	return append(make([]T, 0, n), s...)
}

// A step reverts one change. All later changes have been reverted by then.
type step interface{ revert(*Undo) }

type stepStack interface {
	revertLast(*Undo)
	reset()
}

// A stack has the steps of one type. Keep its methods few: the compiler instantiates the methods of a generic type
// again in every package that can reach the type through fields, which costs seconds in each. Functions are exempt.
type stack[T step] struct {
	steps []T
	index uint8 // in Undo.used
}

func pushStep[T step](u *Undo, s *stack[T], x T) {
	if len(s.steps) == 0 {
		s.index, u.used = uint8(len(u.used)), append(u.used, (*usedStack[T])(s))
	}
	s.steps, u.order = append(s.steps, x), append(u.order, s.index)
	u.bytes += int64(unsafe.Sizeof(x)) + 1
}

// last is nil if there is no step.
func (s *stack[T]) last() *T {
	if len(s.steps) == 0 {
		return nil
	}
	return &s.steps[len(s.steps)-1]
}

// usedStack makes a stack a stepStack.
type usedStack[T step] stack[T]

func (s *usedStack[T]) revertLast(u *Undo) {
	last := len(s.steps) - 1
	s.steps[last].revert(u)
	s.steps = slices.Delete(s.steps, last, last+1)
}

func (s *usedStack[T]) reset() { s.steps = emptied(s.steps) }

// funcStep is the step of a change that is too rare for a type of its own.
type funcStep func()

func (f funcStep) revert(*Undo) { f() }

// add records a function that reverts a change, and the bytes that it keeps alive.
func (u *Undo) add(revert func(), bytes int) {
	const closureSize = 96 // a typical one
	pushStep(u, &u.funcs, revert)
	u.bytes += int64(bytes) + closureSize
}

// boxState says where a box is, and what the open undo log has of it.
type boxState uint8

const (
	stored    boxState = 1 << iota // home is the account of a store
	existing                       // it is older than the log, and a step refers to it
	imaged                         // a step restores its own fields
	covered                        // further changes need no steps
	created                        // it is newer than the log
	scheduled                      // it is created, and a step of its store's schedule keeps it alive
	viewing                        // it reads an inline record in place, and is in no table
	loose                          // the next Reclaim replaces it by an inline record if it is small

	placeStates = stored | viewing | loose // those that are not about the log
)

func (u *Undo) mark(b *box, state boxState) {
	if b.state&^placeStates == 0 {
		u.marked = append(u.marked, b)
		u.bytes += int64(unsafe.Sizeof(b))
	}
	b.state |= state
}

// undo returns the log that needs steps for changes of the value, or nil.
func (b *box) undo() *Undo {
	if b.state&(stored|existing) == 0 || b.state&covered != 0 {
		return nil
	}
	return b.keyspace().recording
}

// cover notes that the value no longer shares memory with its image, if it has one.
func (b *box) cover() {
	if b.state&imaged != 0 {
		b.state |= covered
	}
}

// entered notes a box that has come into a database.
func (u *Undo) entered(b *box) {
	if b.state&created != 0 {
		u.garbage -= b.size
	} else if b.state&existing == 0 {
		u.mark(b, created|covered)
	}
	if u.garbage > undoBuffer+16*int64(len(u.marked)) {
		u.sweep()
	}
}

// sweep releases temporary values, which a script may create and delete without end.
func (u *Undo) sweep() {
	u.garbage = 0
	u.marked = slices.DeleteFunc(u.marked, func(b *box) bool {
		if b.state&(created|stored) != created {
			return false
		}
		if b.state&scheduled != 0 {
			u.bytes += b.size
		}
		b.state &= placeStates
		return true
	})
}
