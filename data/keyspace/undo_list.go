package keyspace

import "unsafe"

// listLog is the part of an Undo for lists. Its steps treat a listpack as a quicklist of one node.
type listLog struct {
	lists     stack[listImage]
	splices   stack[spliceStep]
	nodeSteps stack[nodeStep]
}

type listImage struct {
	l    *List
	room int // the length of listNodes.buf, or -1 for a listpack
}

func (l *List) willChange() *Undo {
	l.open()
	u := l.undo()
	if u != nil && l.state&imaged == 0 {
		u.saveList(l)
	}
	return u
}

func (u *Undo) saveList(l *List) {
	im := listImage{l, -1}
	if l.quick != nil {
		im.room = len(l.quick.buf)
	}
	u.mark(&l.box, existing|imaged)
	pushStep(u, &u.lists, im)
}

func (im listImage) revert(*Undo) {
	l := im.l
	if q := l.asQuicklist(); im.room < 0 {
		l.one, l.quick = *q.at(0), nil
	} else if im.room != len(q.buf) {
		buf, first := make([]listNode, im.room), (im.room-q.n)/2
		copy(buf[first:], q.buf[q.first:q.first+q.n])
		q.buf, q.first = buf, first
	}
	l.reckon()
}

// spliceStep restores the middle of a node.
type spliceStep struct {
	l   *List
	was []byte
	// The first head and the last tail bytes of the node are unchanged. It had n elements and room bytes.
	node, head, tail, n, room uint32
}

// willSplice precedes a change of nd.b[from:to] into at most size bytes, or of the node's capacity.
func (l *List) willSplice(nd *listNode, from, to, size int) {
	u := l.willChange()
	if u == nil {
		return
	}
	if to > from {
		u.reserve(to - from)
	}
	u.inserted += size
	pushStep(u, &u.splices, spliceStep{l, u.copyOf(nd.b[from:to]), l.indexOf(nd), uint32(from), uint32(len(nd.b) - to), uint32(nd.n), uint32(cap(nd.b))})
}

func (s spliceStep) revert(*Undo) {
	nd := s.l.node(int(s.node))
	b := splice(nd.b, int(s.head), len(nd.b)-int(s.tail), s.was)
	s.l.set(nd, withCapacity(b, int(s.room)), int(s.n))
}

// willRemoveFrom precedes removeFrom. It saves the node from its first match to its last.
func (l *List) willRemoveFrom(nd *listNode, entry sought, first int) {
	if nd.plain {
		l.nodeWillChange(nd, nodeReplaced)
	} else if l.willChange() != nil {
		end := len(nd.b)
		for !nd.has(nd.prev(end), end, entry) {
			end = nd.prev(end)
		}
		l.willSplice(nd, first, end, 0)
	}
}

func (l *List) indexOf(nd *listNode) uint32 {
	return uint32((uintptr(unsafe.Pointer(nd)) - uintptr(unsafe.Pointer(l.node(0)))) / unsafe.Sizeof(*nd))
}

// nodeStep reverts a change of a whole node, whose bytes have stayed intact.
type nodeStep struct {
	l      *List
	was    listNode
	node   uint32
	change nodeChange
}

type nodeChange uint8

const (
	nodeInserted nodeChange = iota
	nodeReplaced
	nodeRemoved
)

func (l *List) nodeWillChange(nd *listNode, change nodeChange) {
	if u := l.willChange(); u != nil {
		pushStep(u, &u.nodeSteps, nodeStep{l, *nd, l.indexOf(nd), change})
		u.retain(len(nd.b))
	}
}

func (s nodeStep) revert(*Undo) {
	q, i := s.l.asQuicklist(), int(s.node)
	switch s.change {
	case nodeInserted:
		s.l.removeNode(i)
		return
	case nodeRemoved:
		q.insert(i)
	}
	q.at(i).plain = s.was.plain
	s.l.set(q.at(i), s.was.b, s.was.n)
}
