package lua

import "slices"

// Decoders push values and then make a table of them. The table is laid out as if they had been
// assigned one by one to an empty table, without the memory that its growth would take.

// PopList takes the top n values off the stack and returns them as the elements 1 to n of a table.
func (l *Thread) PopList(n int) (t *Table) {
	values := l.stack[l.top-n : l.top]
	if slices.ContainsFunc(values, Value.IsNil) {
		t = l.NewTable(0, 0)
		l.Push(t.Value())
		for i, v := range values {
			*t.slot(l, Int(i+1)) = v
		}
		l.top--
	} else {
		t = l.NewTable(nodesFor(n), 0)
		copy(t.array, values)
	}
	l.top -= n
	return t
}

// scratchKeys is the size up to which PopPairs grows a hash part in memory that it uses again.
const scratchKeys = 32

// PopPairs takes the top n keys and values, each key below its value, off the stack and returns
// them as a table.
func (l *Thread) PopPairs(n int) *Table {
	pairs := l.stack[l.top-2*n : l.top]
	t := l.stringPairs(pairs)
	if t == nil {
		t = l.NewTable(0, 0)
		l.Push(t.Value())
		for i := 0; i < len(pairs); i += 2 {
			*t.slot(l, pairs[i]) = pairs[i+1]
		}
		l.top--
	}
	l.top -= 2 * n
	return t
}

// stringPairs is PopPairs for a few distinct strings with values that are not nil, where the hash part
// simply doubles when it is full. It returns nil for any others.
func (l *Thread) stringPairs(pairs []Value) *Table {
	n := len(pairs) / 2
	if n > scratchKeys {
		return nil
	}
	t := l.NewTable(0, n)
	final := t.nodes
	scratch := l.vm.nodes[:len(final)] // the hash part of size s is scratch[s:2*s]
	defer clear(scratch)
	var grown Table
	for i := range n {
		key, value := pairs[2*i], pairs[2*i+1]
		if !key.IsString() || value.IsNil() {
			return nil
		}
		if key = l.hashed(key); grown.findString(key) != nil {
			return nil
		}
		if old := grown.nodes; i == len(old) {
			size := max(1, 2*i)
			if grown.nodes, grown.lastFree = final, int32(size); size < len(final) {
				grown.nodes = scratch[size : 2*size]
			}
			for j := len(old) - 1; j >= 0; j-- {
				*grown.addNode(old[j].key) = old[j].value
			}
		}
		*grown.addNode(key) = value
	}
	t.lastFree = grown.lastFree
	return t
}
