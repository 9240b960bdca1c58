package lua

import (
	"math"
	"math/bits"
	"unsafe"
)

// Table is a Lua table: an array part for the keys 1 to len(array), and a hash part for all others.
//
// The hash part is a chained scatter table with Brent's variation: a key that is not in its main
// position gives way to one that belongs there. Both parts are resized only when the hash part has
// no free node. These are Lua 5.1's rules, which decide the order of Next and the result of Len.
type Table struct {
	array []Value
	nodes []node // a power of two, or none
	meta  *Table

	lastFree int32  // no node from here on is free
	mark     uint32 // see meter
	absent   uint8  // events that this table, as a metatable, is known to lack
	// ReadOnly makes every change by a program an error.
	ReadOnly bool
}

// node is an entry of the hash part. Its key stays when its value becomes nil.
type node struct {
	key, value Value
	next       int32 // index in the chain plus one; 0: none
}

// Value returns t as a value.
func (t *Table) Value() Value { return Value{unsafe.Pointer(t), uint64(TypeTable)} }

// Metatable returns the table's metatable, or nil.
func (t *Table) Metatable() *Table { return t.meta }

// SetMetatable sets or, with nil, removes the metatable.
func (t *Table) SetMetatable(meta *Table) { t.meta = meta }

// Array returns the array part, whose elements may be nil and may be changed. It is valid until a
// key is added.
func (t *Table) Array() []Value { return t.array }

// Swap exchanges the contents of two tables.
func (t *Table) Swap(other *Table) { *t, *other = *other, *t }

// Get returns the value of a key, without metamethods.
func (t *Table) Get(key Value) Value {
	if slot := t.find(key); slot != nil {
		return *slot
	}
	return Value{}
}

// GetInt is Get of an integer.
func (t *Table) GetInt(i int) Value {
	if uint(i-1) < uint(len(t.array)) {
		return t.array[i-1]
	}
	if n := t.findNumber(float64(i)); n != nil {
		return n.value
	}
	return Value{}
}

// find returns where the value of a key is, or nil if the table has no such slot.
func (t *Table) find(key Value) *Value {
	if key.IsNumber() {
		if slot := t.arraySlot(key.Float()); slot != nil {
			return slot
		}
	}
	if n := t.findNode(key); n != nil {
		return &n.value
	}
	return nil
}

func (t *Table) findNode(key Value) *node {
	switch {
	case len(t.nodes) == 0:
		return nil
	case key.IsNumber():
		return t.findNumber(key.Float())
	case key.IsString():
		return t.findString(key.hashed())
	case key.IsNil():
		return nil
	}
	for i := t.mainPosition(key) + 1; i != 0; i = t.nodes[i-1].next {
		if n := &t.nodes[i-1]; n.key == key {
			return n
		}
	}
	return nil
}

// findString looks for a string that has its hash.
func (t *Table) findString(key Value) *node {
	nodes := t.nodes
	for i := uint(key.n>>32) & uint(len(nodes)-1); i < uint(len(nodes)); i = uint(nodes[i].next) - 1 {
		if n := &nodes[i]; n.key.n == key.n && (n.key.p == key.p || !n.key.IsNumber() && n.key.Str() == key.Str()) {
			return n
		}
	}
	return nil
}

func (t *Table) findNumber(f float64) *node {
	if len(t.nodes) == 0 {
		return nil
	}
	for i := t.numberPosition(f) + 1; i != 0; i = t.nodes[i-1].next {
		if n := &t.nodes[i-1]; n.key.IsNumber() && n.key.Float() == f {
			return n
		}
	}
	return nil
}

// mainPosition is the first node of a key's chain. A string has its hash.
func (t *Table) mainPosition(key Value) int32 {
	mask := uint32(len(t.nodes) - 1)
	switch key.Type() {
	case TypeString:
		return int32(uint32(key.n>>32) & mask)
	case TypeNumber:
		return t.numberPosition(key.Float())
	case TypeBoolean:
		if key.Truthy() {
			return int32(1 & mask)
		}
		return 0
	case TypeUserdata:
		return 0
	}
	return int32(uint32(uintptr(key.p)) % (mask | 1))
}

func (t *Table) numberPosition(f float64) int32 {
	if f == 0 { // of either sign
		return 0
	}
	b := math.Float64bits(f)
	return int32((uint32(b) + uint32(b>>32)) % (uint32(len(t.nodes)-1) | 1))
}

// Set sets the value of a key, without metamethods. It raises an error for a read-only table and
// for nil or NaN as a key.
func (t *Table) Set(l *Thread, key, v Value) {
	l.CheckWritable(t)
	*t.slot(l, key) = v
}

// SetInt is Set of an integer.
func (t *Table) SetInt(l *Thread, i int, v Value) {
	if uint(i-1) < uint(len(t.array)) && !t.ReadOnly {
		t.array[i-1] = v
		return
	}
	t.Set(l, Int(i), v)
}

// slot returns where the value of a key is, and adds the key if the table has no slot for it.
func (t *Table) slot(l *Thread, key Value) *Value {
	t.absent = 0
	if key.IsString() {
		key = l.hashed(key)
		if n := t.findString(key); n != nil {
			return &n.value
		}
		return t.add(l, key)
	}
	switch slot := t.find(key); {
	case slot != nil:
		return slot
	case key.IsNil():
		l.runtimeError("table index is nil")
	case key.IsNumber() && math.IsNaN(key.Float()):
		l.runtimeError("table index is NaN")
	}
	return t.add(l, key)
}

// add adds a key that the table does not have. A string has its hash.
func (t *Table) add(l *Thread, key Value) *Value {
	if slot := t.addNode(key); slot != nil {
		return slot
	}
	t.rehash(l, key)
	return t.place(key)
}

// place is add for a table that has room for the key in one of its parts.
func (t *Table) place(key Value) *Value {
	if i := arrayIndex(key); uint(i-1) < uint(len(t.array)) {
		return &t.array[i-1]
	}
	return t.addNode(key)
}

// addNode adds a key to the hash part; nil if that is full.
func (t *Table) addNode(key Value) *Value {
	nodes := t.nodes
	if len(nodes) == 0 {
		return nil
	}
	at := t.mainPosition(key)
	home := &nodes[at]
	if home.value.IsNil() {
		home.key = key
		return &home.value
	}
	free := t.takeFree()
	if free < 0 {
		return nil
	}
	other := t.mainPosition(home.key)
	if other == at {
		// The occupant belongs here: the new key follows it in the chain.
		nodes[free].key, nodes[free].next, home.next = key, home.next, free+1
		return &nodes[free].value
	}
	for nodes[other].next != at+1 {
		other = nodes[other].next - 1
	}
	nodes[other].next, nodes[free] = free+1, *home
	*home = node{key: key}
	return &home.value
}

// takeFree returns the last node that has never had a key, or -1.
func (t *Table) takeFree() int32 {
	for t.lastFree > 0 {
		if t.lastFree--; t.nodes[t.lastFree].key.IsNil() {
			return t.lastFree
		}
	}
	return -1
}

// maxArrayBits bounds the keys that the array part can hold.
const maxArrayBits = 26

// arrayIndex is a key as an index that an array part could have, or 0.
func arrayIndex(key Value) int {
	if key.IsNumber() {
		if f := key.Float(); f >= 1 && f <= 1<<maxArrayBits && float64(int(f)) == f {
			return int(f)
		}
	}
	return 0
}

// rehash resizes the table for its keys and one more. The array part gets the largest power of two
// of which more than half would be used.
func (t *Table) rehash(l *Thread, extra Value) {
	var counts [maxArrayBits + 1]int32 // counts[b]: the keys in (2^(b-1), 2^b]
	total, integers := 1, 0
	for i := range t.array {
		if !t.array[i].IsNil() {
			counts[bits.Len(uint(i))]++
			integers++
		}
	}
	total += integers
	count := func(key Value) {
		if i := arrayIndex(key); i > 0 {
			counts[bits.Len(uint(i-1))]++
			integers++
		}
	}
	for i := range t.nodes {
		if n := &t.nodes[i]; !n.value.IsNil() {
			total++
			count(n.key)
		}
	}
	count(extra)
	size, inArray, below := 0, 0, 0
	for b := 0; 1<<b/2 < integers && below < integers; b++ {
		if below += int(counts[b]); counts[b] > 0 && below > 1<<b/2 {
			size, inArray = 1<<b, below
		}
	}
	t.resize(l, size, total-inArray)
}

// resize gives the table an array part of size slots and a hash part for so many keys.
func (t *Table) resize(l *Thread, size, keys int) {
	array, nodes := t.array, t.nodes
	bytes := nodeSize * nodesFor(keys)
	if size != len(array) {
		bytes += valueSize * size
	}
	l.Alloc(bytes)
	if size != len(array) {
		t.array = make([]Value, size)
		copy(t.array, array)
	}
	t.nodes, t.lastFree = nil, int32(nodesFor(keys))
	if keys > 0 {
		t.nodes = make([]node, t.lastFree)
	}
	for i := size; i < len(array); i++ {
		if !array[i].IsNil() {
			*t.addNode(Int(i + 1)) = array[i]
		}
	}
	for i := len(nodes) - 1; i >= 0; i-- {
		if n := &nodes[i]; !n.value.IsNil() {
			*t.place(n.key) = n.value
		}
	}
	// A small part may share its memory with the table, and must not keep its values alive.
	if len(nodes) <= 4 {
		clear(nodes)
	}
	if len(array) <= 2 && size != len(array) {
		clear(array)
	}
}

func nodesFor(keys int) int {
	if keys == 0 {
		return 0
	}
	return 1 << bits.Len(uint(keys-1))
}

// NewTable returns a table with an array part of so many slots and room for so many other keys.
func (l *Thread) NewTable(array, keys int) *Table {
	nodes := nodesFor(keys)
	l.Alloc(tableSize + valueSize*array + nodeSize*nodes)
	var t *Table
	// The most common small tables take one allocation.
	switch {
	case array == 0 && nodes == 1:
		both := new(withPart[[1]node])
		t, both.nodes = &both.Table, both.part[:]
	case array == 0 && nodes == 2:
		both := new(withPart[[2]node])
		t, both.nodes = &both.Table, both.part[:]
	case array == 0 && nodes == 4:
		both := new(withPart[[4]node])
		t, both.nodes = &both.Table, both.part[:]
	case nodes == 0 && array > 0 && array <= 2:
		both := new(withPart[[2]Value])
		t, both.array = &both.Table, both.part[:array]
	default:
		t = &Table{}
		if array > 0 {
			t.array = make([]Value, array)
		}
		if nodes > 0 {
			t.nodes = make([]node, nodes)
		}
	}
	t.lastFree = int32(nodes)
	return t
}

// withPart is a table and the memory of one of its parts.
type withPart[T any] struct {
	Table
	part T
}

// Replace changes the value of a key that the table has, even if it is read-only.
func (t *Table) Replace(key, v Value) { *t.find(key) = v }

// Len returns a border: an n such that t[n] is not nil, or n is 0, and t[n+1] is nil.
func (t *Table) Len() int {
	low, high := 0, len(t.array)
	if high > 0 && t.array[high-1].IsNil() {
		for high-low > 1 {
			if mid := (low + high) / 2; t.array[mid-1].IsNil() {
				high = mid
			} else {
				low = mid
			}
		}
		return low
	}
	if len(t.nodes) == 0 {
		return high
	}
	return t.borderFrom(high)
}

// borderFrom finds a border from low on, which is 0 or a key of the table.
func (t *Table) borderFrom(low int) int {
	high := low + 1
	for !t.GetInt(high).IsNil() {
		if low, high = high, 2*high; high > math.MaxInt32-2 {
			for low = 0; !t.GetInt(low + 1).IsNil(); {
				low++
			}
			return low
		}
	}
	for high-low > 1 {
		if mid := (low + high) / 2; t.GetInt(mid).IsNil() {
			high = mid
		} else {
			low = mid
		}
	}
	return low
}

// Entry returns the first entry at or after a position of the traversal, which starts at 0, and the
// position that follows it; next is 0 when there is none.
func (t *Table) Entry(at int) (key, value Value, next int) {
	for ; at < len(t.array); at++ {
		if v := t.array[at]; !v.IsNil() {
			return Int(at + 1), v, at + 1
		}
	}
	for i := at - len(t.array); i < len(t.nodes); i++ {
		if n := &t.nodes[i]; !n.value.IsNil() {
			return n.key, n.value, len(t.array) + i + 1
		}
	}
	return Value{}, Value{}, 0
}

// Next returns the entry after a key, or the first one after nil. The key is nil at the end.
func (t *Table) Next(l *Thread, after Value) (key, value Value) {
	at := t.positionAfter(after)
	if at < 0 {
		l.runtimeError("invalid key to 'next'")
	}
	return t.entryFrom(l, at)
}

// positionAfter is the position of the traversal that follows a key; -1 if the table has no slot for it.
func (t *Table) positionAfter(key Value) int {
	if i := arrayIndex(key); key.IsNil() || i > 0 && i <= len(t.array) {
		return i
	}
	n := t.findNode(key)
	if n == nil {
		return -1
	}
	return len(t.array) + 1 + int((uintptr(unsafe.Pointer(n))-uintptr(unsafe.Pointer(&t.nodes[0])))/unsafe.Sizeof(*n))
}

// entryFrom is Entry that counts the work of skipping empty slots.
func (t *Table) entryFrom(l *Thread, at int) (key, value Value) {
	key, value, next := t.Entry(at)
	if next == 0 {
		next = t.Slots()
	}
	l.Work(next - at)
	return key, value
}

// Slots is the size of both parts, and so the work of a traversal.
func (t *Table) Slots() int { return len(t.array) + len(t.nodes) }
