package jsondoc

import (
	"slices"
	"unsafe"
)

// Log records how to revert edits. Calling its functions in reverse order, and then restoring the root Value,
// gives the former document with its former Memory.
type Log interface {
	// Reserve precedes an Add of that many bytes. It may panic, and the edits so far can still be reverted.
	Reserve(bytes int)
	// Add records a function, and the size of the copies that were made for it.
	Add(revert func(), bytes int)
	// Replaced reports the Memory of values that left the document, which the functions keep alive, and of those that entered it.
	Replaced(removed, inserted int)
}

// saveChild precedes an edit of a child of a node. log may be nil.
func saveChild(log Log, child *Value, sums *totals) {
	if log != nil {
		oldChild, oldSums := *child, *sums
		log.Reserve(0)
		log.Add(func() { *child, *sums = oldChild, oldSums }, 0)
	}
}

func memoryOf(values []Value) (bytes int) {
	for _, v := range values {
		bytes += v.Memory()
	}
	return bytes
}

const valueSize = int(unsafe.Sizeof(Value{}))

// saveElements precedes the replacement of the elements from i up to j by n others.
func (a *arrayNode) saveElements(log Log, i, j, n int) {
	log.Reserve((j - i) * valueSize)
	old, removed := *a, slices.Clone(a.elements[i:j])
	log.Add(func() {
		// The elements return to their former allocation, which earlier functions point into.
		now := a.elements
		copy(old.elements[j:], now[i+n:])
		copy(old.elements[i:], removed)
		if unsafe.SliceData(now) == unsafe.SliceData(old.elements) && len(now) > len(old.elements) {
			clear(now[len(old.elements):])
		}
		*a = old
	}, len(removed)*valueSize)
}

// saveMember precedes the change of member i, which may be one that is to be appended. log may be nil.
func (o *objectNode) saveMember(log Log, i int, next Value) {
	if log == nil {
		return
	}
	old, was := *o, member{}
	if i < len(o.members) {
		was = o.members[i]
	}
	log.Reserve(0)
	log.Replaced(was.value.Memory(), next.Memory())
	log.Add(func() {
		if *o = old; i < cap(o.members) {
			o.members[:i+1][i] = was
		}
	}, int(unsafe.Sizeof(was)))
}
