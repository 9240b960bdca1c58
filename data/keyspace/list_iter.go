package keyspace

import (
	"github.com/redoubtdb/redoubt/data/listpack"
)

// listPos is the place of an element: offset at of a node.
type listPos struct{ node, at int }

// locate finds element i, which is there, from the nearer end.
func (l *List) locate(i int) listPos {
	if l.quick == nil {
		return listPos{0, l.one.offset(i)}
	}
	q := l.quick
	if i <= q.count/2 {
		for at := 0; ; at++ {
			if n := q.at(at).n; i >= n {
				i -= n
				continue
			}
			return listPos{at, l.node(at).offset(i)}
		}
	}
	i = q.count - 1 - i // counted from the end
	for at := q.n - 1; ; at-- {
		if n := q.at(at).n; i >= n {
			i -= n
			continue
		}
		return listPos{at, l.node(at).offset(q.at(at).n - 1 - i)}
	}
}

// find is the place of the first element that equals element.
func (l *List) find(element []byte) (listPos, bool) {
	entry := seek(element)
	for i := range l.nodes() {
		nd := l.visit(i)
		if at, _, found := nd.find(0, entry, nd.n); found {
			return listPos{i, at}, true
		}
	}
	return listPos{}, false
}

// ListIter goes through elements of a list, which must not change meanwhile.
type ListIter struct {
	l       *List
	forward bool
	pos     listPos // forward: of the next element; backward: behind it
	digits  [listpack.MaxDigits]byte
}

// Iterate goes through all elements from the front to the back, or the other way.
func (l *List) Iterate(forward bool) ListIter {
	if forward {
		return ListIter{l: l, forward: true}
	}
	last := l.nodes() - 1
	if last < 0 {
		return ListIter{l: l, pos: listPos{node: -1}}
	}
	return ListIter{l: l, pos: listPos{last, len(l.node(last).b)}}
}

// From goes from element i, which is there, to the back.
func (l *List) From(i int) ListIter { return ListIter{l: l, forward: true, pos: l.locate(i)} }

// Next returns the next element; false behind the last.
func (it *ListIter) Next() ([]byte, bool) {
	nd, at, ok := it.step()
	if !ok {
		return nil, false
	}
	if nd.plain {
		return nd.b[:len(nd.b):len(nd.b)], true
	}
	return listpack.Element(nd.b, at, it.digits[:]), true
}

// Large is the element that Next has just returned if it is a large one, else nil. It never aliases the
// iterator, which can stay on the stack of who keeps it.
func (it *ListIter) Large() []byte {
	if nd := it.l.stored(it.pos.node); nd.plain {
		return nd.b[:len(nd.b):len(nd.b)]
	}
	return nil
}

// step goes on by one element and returns where it is.
func (it *ListIter) step() (_ *listNode, at int, ok bool) {
	if it.forward {
		for ; it.pos.node < it.l.nodes(); it.pos = (listPos{it.pos.node + 1, 0}) {
			if nd := it.l.stored(it.pos.node); it.pos.at < len(nd.b) || nd.paged && it.pos.at < len(it.l.visit(it.pos.node).b) {
				at := it.pos.at
				it.pos.at = nd.next(at)
				return nd, at, true
			}
		}
		return nil, 0, false
	}
	for it.pos.node >= 0 {
		if it.pos.at > 0 {
			nd := it.l.node(it.pos.node)
			it.pos.at = nd.prev(it.pos.at)
			return nd, it.pos.at, true
		}
		if it.pos.node--; it.pos.node >= 0 {
			it.pos.at = len(it.l.visit(it.pos.node).b)
		}
	}
	return nil, 0, false
}

// Search calls fn with the index of each element that equals element, from the front or
// the back, until fn returns false or most elements were looked at; 0: all.
func (l *List) Search(element []byte, forward bool, most int, fn func(i int) bool) {
	if most == 0 || most > l.Len() {
		most = l.Len()
	}
	entry := seek(element)
	if forward {
		l.searchForward(entry, most, fn)
		return
	}
	it := l.Iterate(false)
	for seen := range most {
		if nd, at, _ := it.step(); nd.has(at, nd.next(at), entry) && !fn(l.Len()-1-seen) {
			return
		}
	}
}

func (l *List) searchForward(entry sought, most int, fn func(i int) bool) {
	for i, pos := 0, (listPos{}); i < most; {
		at, passed, found := l.visit(pos.node).find(pos.at, entry, most-i)
		switch i += passed; {
		case !found:
			pos = listPos{node: pos.node + 1}
		case fn(i):
			i, pos.at = i+1, at+len(entry.b)
		default:
			return
		}
	}
}

// EachRun calls fn with the entries (see package listpack) and number of elements of every run, until it returns false.
// It copies nothing: a large element is a run by itself, and comes plain, as it is.
func (l *List) EachRun(fn func(b []byte, n int, plain bool) bool) {
	for i := range l.nodes() {
		nd := l.visit(i)
		if nd.n > 0 && !fn(nd.b[:len(nd.b):len(nd.b)], nd.n, nd.plain) {
			return
		}
	}
}
