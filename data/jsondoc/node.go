package jsondoc

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"strings"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/sizeclass"
)

// totals are the sums of Size and Memory over a node's children and their names.
type totals struct {
	size, memory int
	stamp        uint64 // see Version; 0 after every change below the node, and restored when that is reverted
}

func totalsOf(v Value) totals { return totals{size: v.Size(), memory: v.Memory()} }

func totalsOfName(name string) totals {
	return totals{size: NameSize(name), memory: sizeclass.Plain(len(name))}
}

func (t *totals) add(o totals)    { *t = totals{size: t.size + o.size, memory: t.memory + o.memory} }
func (t *totals) remove(o totals) { *t = totals{size: t.size - o.size, memory: t.memory - o.memory} }

// newNode builds an array or object node. It owns the children that are nodes, and copies the others.
func newNode(k Kind, children []member) Value {
	if k == Array {
		a := &arrayNode{elements: make([]Value, len(children))}
		for i, m := range children {
			a.elements[i] = m.value.detach()
			a.add(totalsOf(m.value))
		}
		return tagged(tagArrayNode, unsafe.Pointer(a))
	}
	o := &objectNode{members: make([]member, 0, len(children))}
	o.reindex(len(children))
	for _, m := range children {
		o.set(nil, m.name, m.value.detach())
	}
	return tagged(tagObjectNode, unsafe.Pointer(o))
}

type arrayNode struct {
	totals
	elements []Value
}

func (a *arrayNode) heapBytes() int {
	return a.memory + sizeclass.Traced(int(unsafe.Sizeof(*a))) + sizeclass.Traced(cap(a.elements)*int(unsafe.Sizeof(Value{})))
}

func (a *arrayNode) splice(log Log, i, j int, insert []Value) {
	if log != nil {
		a.saveElements(log, i, j, len(insert))
		log.Replaced(memoryOf(a.elements[i:j]), memoryOf(insert))
	}
	for _, v := range a.elements[i:j] {
		a.remove(totalsOf(v))
	}
	for _, v := range insert {
		a.add(totalsOf(v))
	}
	a.elements = slices.Replace(a.elements, i, j, insert...)
	a.shrink()
}

// deleteAll removes the elements at ascending positions, in one pass.
func (a *arrayNode) deleteAll(log Log, positions []int) {
	if log != nil {
		i, j := positions[0], positions[len(positions)-1]+1
		a.saveElements(log, i, j, j-i-len(positions))
		for _, at := range positions {
			log.Replaced(a.elements[at].Memory(), 0)
		}
	}
	kept := a.elements[:positions[0]]
	for n, i := range positions {
		a.remove(totalsOf(a.elements[i]))
		end := len(a.elements)
		if n+1 < len(positions) {
			end = positions[n+1]
		}
		kept = append(kept, a.elements[i+1:end]...)
	}
	clear(a.elements[len(kept):])
	a.elements = kept
	a.shrink()
}

func (a *arrayNode) shrink() {
	if len(a.elements) < cap(a.elements)/4 {
		a.elements = append([]Value(nil), a.elements...)
	}
}

// objectNode has its members in order. A removed member leaves a tagDeleted until half of them are.
type objectNode struct {
	totals
	members []member
	// index is a hash table with linear probing, of positions in members plus one. It is nil for few members.
	index   []uint32
	deleted int
}

// unindexed is the most members that are searched one by one.
const unindexed = 16

// seed differs between processes, so that no client can construct collisions.
var seed = maphash.MakeSeed()

func (o *objectNode) heapBytes() int {
	return o.memory + sizeclass.Traced(int(unsafe.Sizeof(*o))) + sizeclass.Traced(cap(o.members)*int(unsafe.Sizeof(member{}))) +
		sizeclass.Plain(4*len(o.index))
}

func (m *member) is(name string) bool { return m.name == name && m.value.tag() != tagDeleted }

// find returns the position of a member, or -1.
func (o *objectNode) find(name string) int {
	if o.index == nil {
		for i := range o.members {
			if o.members[i].is(name) {
				return i
			}
		}
		return -1
	}
	mask := uint64(len(o.index) - 1)
	for h := maphash.String(seed, name); o.index[h&mask] != 0; h++ {
		if i := int(o.index[h&mask]) - 1; o.members[i].is(name) {
			return i
		}
	}
	return -1
}

// enter adds a position to the index. It reuses a slot of a removed member, so that removing and adding
// one name again and again does not lengthen its probe sequence.
func (o *objectNode) enter(log Log, i int) {
	mask, h := uint64(len(o.index)-1), maphash.String(seed, o.members[i].name)
	for o.index[h&mask] != 0 && o.members[o.index[h&mask]-1].value.tag() != tagDeleted {
		h++
	}
	if log != nil {
		slot, was := &o.index[h&mask], o.index[h&mask]
		log.Add(func() { *slot = was }, 0)
	}
	o.index[h&mask] = uint32(i + 1)
}

// reindex builds an index with room for n members, of which it fills at most two thirds.
func (o *objectNode) reindex(n int) {
	if o.index = nil; n <= unindexed {
		return
	}
	o.index = make([]uint32, 1<<bits.Len(uint(n+n/2)))
	for i := range o.members {
		if o.members[i].value.tag() != tagDeleted {
			o.enter(nil, i)
		}
	}
}

func (o *objectNode) set(log Log, name string, v Value) {
	if i := o.find(name); i >= 0 {
		o.saveMember(log, i, v)
		o.add(totalsOf(v))
		o.remove(totalsOf(o.members[i].value))
		o.members[i].value = v
		return
	}
	o.saveMember(log, len(o.members), v)
	o.add(totalsOf(v))
	o.add(totalsOfName(name))
	o.members = append(o.members, member{strings.Clone(name), v})
	if n := len(o.members); n+n/2 >= len(o.index) {
		o.reindex(n)
	} else {
		o.enter(log, n-1)
	}
}

func (o *objectNode) delete(log Log, i int) {
	o.saveMember(log, i, Value{})
	o.remove(totalsOf(o.members[i].value))
	o.remove(totalsOfName(o.members[i].name))
	o.members[i] = member{value: tagged(tagDeleted, nil)}
	if o.deleted++; o.deleted > len(o.members)/2 {
		if log != nil {
			o.members = slices.Clone(o.members) // the log refers to the former ones
		}
		live := slices.DeleteFunc(o.members, func(m member) bool { return m.value.tag() == tagDeleted })
		o.members, o.deleted = append([]member(nil), live...), 0
		o.reindex(len(live))
	}
}
