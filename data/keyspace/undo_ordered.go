package keyspace

import "slices"

// orderedStep reverts one change of an ordered map, with the layout of its chunks. A change touches at most two.
type orderedStep[K, V any] struct {
	o    *ordered[K, V]
	item orderedItem[K, V] // that was replaced or removed
	// The change was at index i of chunk c, and added growth items: 1, 0 or -1.
	c      uint32
	i      uint8
	growth int8
	// The former lengths and capacities of chunks c and c+1, and of the list of chunks.
	lens, caps   [2]uint8
	chunks, room uint32
}

// putOrdered is setOrdered with a step in u, which may be nil.
func putOrdered[K, V any](u *Undo, o *ordered[K, V], key K, val V) {
	if u != nil {
		if c, i, found := placeOrdered(o, key); found {
			saveOrdered(u, o, c, i, 0)
		} else {
			saveOrdered(u, o, c, i, 1)
		}
	}
	setOrdered(o, key, val)
}

// removeOrdered deletes key and reports whether it was there. It records a step in u, which may be nil.
func removeOrdered[K, V any](u *Undo, o *ordered[K, V], key K) bool {
	c, i, found := placeOrdered(o, key)
	if found {
		if u != nil {
			saveOrdered(u, o, c, i, -1)
		}
		deleteOrderedAt(o, c, i)
	}
	return found
}

func saveOrdered[K, V any](u *Undo, o *ordered[K, V], c, i int, growth int8) {
	s := orderedStep[K, V]{o: o, c: uint32(c), i: uint8(i), growth: growth, chunks: uint32(len(o.chunks)), room: uint32(cap(o.chunks))}
	if growth <= 0 {
		s.item = o.chunks[c][i]
	}
	for n, chunk := range o.chunks[c:min(c+2, len(o.chunks))] {
		s.lens[n], s.caps[n] = uint8(len(chunk)), uint8(cap(chunk))
	}
	for _, m := range u.maps {
		if steps, ok := m.(*stack[orderedStep[K, V]]); ok {
			pushStep(u, steps, s)
			return
		}
	}
	steps := &stack[orderedStep[K, V]]{}
	u.maps = append(u.maps, steps)
	pushStep(u, steps, s)
}

func (s orderedStep[K, V]) revert(*Undo) {
	o, c := s.o, int(s.c)
	o.n -= int(s.growth)
	if len(o.chunks) == int(s.chunks) && cap(o.chunks[c]) == int(s.caps[0]) {
		o.chunks[c] = s.revertItem(o.chunks[c])
		return
	}
	former := make([][]orderedItem[K, V], min(2, int(s.chunks)-c))
	end := c + len(former) + len(o.chunks) - int(s.chunks)
	items := s.revertItem(slices.Concat(o.chunks[c:end]...))
	for _, chunk := range o.chunks[c:end] {
		accountOrdered(o, -chunkMem[K, V](cap(chunk)))
	}
	for n := range former {
		former[n], items = append(make([]orderedItem[K, V], 0, s.caps[n]), items[:s.lens[n]]...), items[s.lens[n]:]
		accountOrdered(o, chunkMem[K, V](cap(former[n])))
	}
	accountOrdered(o, listMem(int(s.room))-listMem(cap(o.chunks)))
	o.chunks = withCapacity(slices.Replace(o.chunks, c, end, former...), int(s.room))
}

func (s orderedStep[K, V]) revertItem(items []orderedItem[K, V]) []orderedItem[K, V] {
	i := int(s.i)
	if s.growth > 0 {
		return slices.Delete(items, i, i+1)
	}
	return slices.Replace(items, i, i+1+int(s.growth), s.item)
}
