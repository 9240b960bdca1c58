package keyspace

import "github.com/redoubtdb/redoubt/internal/mem/heapmove"

// This file has the walks of package heapmove over the parts of values. They keep capacities and the order in tables.

// defragment returns the string's box or a copy.
func (s *bigString) defragment(m *heapmove.Mover) *box {
	s.key, s.b = heapmove.String(m, s.key), heapmove.Plain(m, s.b)
	return &heapmove.Struct(m, s).box
}

// defragment visits the table of a value whose account is home. replace updates any other references to a record.
func (t *table) defragment(m *heapmove.Mover, home *account, replace func(old, moved *header)) {
	if t.n == 0 {
		return
	}
	t.segments = heapmove.Traced(m, t.segments)
	t.segments[0] = heapmove.Traced(m, t.segments[0]) // any others are too large to share a span
	m.Each(int(t.n), func(i int) {
		for b := t.at(uint64(i)); b != nil; b = b.next() {
			for j, old := range b.slots[:b.used()] {
				if moved := moveElement(m, home, old); moved != old {
					b.slots[j] = moved
					replace(old, moved)
				}
			}
			if next := heapmove.Struct(m, b.next()); next != b.next() {
				b.link(next)
			}
		}
	})
}

func moveElement(m *heapmove.Mover, home *account, r *header) *header {
	if r.boxed() {
		r.box().home = home
		return &r.bigString().defragment(m).header
	}
	return inlineAt(heapmove.Plain(m, r.slice(0, r.memory())))
}

func (h *Hash) defragment(m *heapmove.Mover) {
	h.packed, h.fields, h.times = heapmove.Plain(m, h.packed), heapmove.Struct(m, h.fields), heapmove.Struct(m, h.times)
	if f := h.fields; f != nil {
		f.defragment(m, &f.account, func(old, moved *header) {
			if old.hasExpire() {
				h.unschedule(old)
				h.schedule(moved)
				h.retime()
			}
		})
	}
	if t := h.times; t != nil {
		if t.packed, t.order = heapmove.Plain(m, t.packed), heapmove.Struct(m, t.order); t.order != nil {
			t.order.total = &t.order.bytes
			defragmentOrdered(m, &t.order.ordered, func(*deadline, *struct{}) {})
		}
	}
}

func (s *Set) defragment(m *heapmove.Mover) {
	if s.packed, s.members = heapmove.Plain(m, s.packed), heapmove.Struct(m, s.members); s.members != nil {
		s.members.defragment(m, &s.members.account, func(_, _ *header) {})
	}
}

func (z *ZSet) defragment(m *heapmove.Mover) {
	z.packed, z.large = heapmove.Plain(m, z.packed), heapmove.Struct(m, z.large)
	if l := z.large; l != nil {
		l.defragment(m, &l.account, l.tree.replace)
		l.tree.root = l.tree.root.defragment(m)
	}
}

// replace puts the copy of a record in its place, in its leaf and in the nodes that begin with it.
func (t *zTree) replace(old, moved *zrecord) {
	b := zBeforeEntry(scoreOf(old), old.keyBytes())
	for n := t.root; ; {
		i := n.before(&b)
		if i < n.n && n.records[i] == old {
			n.records[i] = moved
		} else {
			i = max(i-1, 0)
		}
		if n.kids == nil {
			return
		}
		n = n.kids[i].node
	}
}

// defragment returns the node, which may be nil, or a copy.
func (n *zNode) defragment(m *heapmove.Mover) *zNode {
	if n != nil && n.kids != nil {
		n.kids = heapmove.Struct(m, n.kids)
		m.Each(n.n, func(i int) { n.kids[i].node = n.kids[i].node.defragment(m) })
	}
	return heapmove.Struct(m, n)
}

func (l *List) defragment(m *heapmove.Mover) {
	if l.quick = heapmove.Struct(m, l.quick); l.quick != nil {
		l.quick.buf = heapmove.Traced(m, l.quick.buf)
	}
	m.Each(l.nodes(), func(i int) { l.node(i).b = heapmove.Plain(m, l.node(i).b) })
}

func (j *JSON) defragment(m *heapmove.Mover) { j.root.Defragment(m) }

// defragmentOrdered visits a map. visit must be nil exactly if its elements have no pointers.
func defragmentOrdered[K, V any](m *heapmove.Mover, o *ordered[K, V], visit func(*K, *V)) {
	o.chunks = heapmove.Traced(m, o.chunks)
	m.Each(len(o.chunks), func(c int) {
		if visit == nil {
			o.chunks[c] = heapmove.Plain(m, o.chunks[c])
			return
		}
		o.chunks[c] = heapmove.Traced(m, o.chunks[c])
		m.Each(len(o.chunks[c]), func(i int) { visit(&o.chunks[c][i].key, &o.chunks[c][i].val) })
	})
}
