package keyspace

import (
	"sort"
	"unsafe"
)

// orderedChunk is the most elements that one chunk of an ordered map holds. The
// chunks' first keys are searched first and one chunk then, both by halves; a
// change moves at most one chunk's elements, and rarely the list of chunks.
const orderedChunk = 128

// ordered is a map whose keys have an order. It grows at its end without moving
// anything, which is where nearly all keys of streams are added, and leaves its
// chunks full then. Keys and values without pointers cost the garbage collector
// nothing. It has functions instead of methods, for the reason given at stack.
type ordered[K, V any] struct {
	cmp    func(a, b K) int
	chunks [][]orderedItem[K, V] // none is empty
	n      int
	mem    int64
	total  *int64 // the owner's sum, of which mem is a part
}

// orderedItem has the key last: a type without size at the end would be padded.
type orderedItem[K, V any] struct {
	val V
	key K
}

func newOrdered[K, V any](cmp func(a, b K) int, total *int64) ordered[K, V] {
	return ordered[K, V]{cmp: cmp, total: total}
}

func accountOrdered[K, V any](o *ordered[K, V], delta int) {
	o.mem += int64(delta)
	*o.total += int64(delta)
}

func chunkMem[K, V any](n int) int { return allocSize(n * int(unsafe.Sizeof(orderedItem[K, V]{}))) }

func listMem(n int) int { return allocSize(n * int(unsafe.Sizeof([]byte(nil)))) }

// placeOrdered is where key is, or would be put: chunk and index. The index may be just
// behind the chunk's last element.
func placeOrdered[K, V any](o *ordered[K, V], key K) (c, i int, found bool) {
	if len(o.chunks) == 0 {
		return 0, 0, false
	}
	c = max(0, sort.Search(len(o.chunks), func(i int) bool { return o.cmp(o.chunks[i][0].key, key) > 0 })-1)
	chunk := o.chunks[c]
	if last := len(chunk) - 1; o.cmp(chunk[last].key, key) < 0 {
		return c, last + 1, false
	}
	i, found = sort.Find(len(chunk), func(i int) int { return o.cmp(key, chunk[i].key) })
	return c, i, found
}

// getOrdered is the value of key, to be read or changed until the next change of the map;
// nil when there is none.
func getOrdered[K, V any](o *ordered[K, V], key K) *V {
	c, i, found := placeOrdered(o, key)
	if !found {
		return nil
	}
	return &o.chunks[c][i].val
}

// setOrdered gives key a value and reports whether it is new.
func setOrdered[K, V any](o *ordered[K, V], key K, val V) (added bool) {
	c, i, found := placeOrdered(o, key)
	switch {
	case found:
		o.chunks[c][i].val = val
		return false
	case len(o.chunks) == 0 || c == len(o.chunks)-1 && i == orderedChunk:
		insertChunk(o, len(o.chunks), []orderedItem[K, V]{{val, key}})
		o.n++
		return true
	case len(o.chunks[c]) == orderedChunk:
		splitChunk(o, c)
		if half := len(o.chunks[c]); i > half {
			c, i = c+1, i-half
		}
	}
	chunk := roomyChunk(o, c)
	chunk = chunk[:len(chunk)+1]
	copy(chunk[i+1:], chunk[i:])
	chunk[i] = orderedItem[K, V]{val, key}
	o.chunks[c] = chunk
	o.n++
	return true
}

// roomyChunk is chunk c with room for one more element.
func roomyChunk[K, V any](o *ordered[K, V], c int) []orderedItem[K, V] {
	chunk := o.chunks[c]
	if len(chunk) < cap(chunk) {
		return chunk
	}
	return resizeChunk(o, c, min(2*len(chunk), orderedChunk))
}

// resizeChunk moves chunk c to an allocation for n elements.
func resizeChunk[K, V any](o *ordered[K, V], c, n int) []orderedItem[K, V] {
	old := o.chunks[c]
	chunk := append(make([]orderedItem[K, V], 0, n), old...)
	accountOrdered(o, chunkMem[K, V](n)-chunkMem[K, V](cap(old)))
	o.chunks[c] = chunk
	return chunk
}

func insertChunk[K, V any](o *ordered[K, V], c int, chunk []orderedItem[K, V]) {
	accountOrdered(o, chunkMem[K, V](cap(chunk)))
	if len(o.chunks) == cap(o.chunks) {
		grown := make([][]orderedItem[K, V], len(o.chunks), max(1, 2*len(o.chunks)))
		copy(grown, o.chunks)
		accountOrdered(o, listMem(cap(grown))-listMem(cap(o.chunks)))
		o.chunks = grown
	}
	o.chunks = o.chunks[:len(o.chunks)+1]
	copy(o.chunks[c+1:], o.chunks[c:])
	o.chunks[c] = chunk
}

func removeChunk[K, V any](o *ordered[K, V], c int) {
	accountOrdered(o, -chunkMem[K, V](cap(o.chunks[c])))
	copy(o.chunks[c:], o.chunks[c+1:])
	o.chunks[len(o.chunks)-1] = nil
	o.chunks = o.chunks[:len(o.chunks)-1]
	if need := max(1, 2*len(o.chunks)); 2*need <= cap(o.chunks) {
		shrunk := append(make([][]orderedItem[K, V], 0, need), o.chunks...)
		accountOrdered(o, listMem(need)-listMem(cap(o.chunks)))
		o.chunks = shrunk
	}
	if len(o.chunks) == 0 {
		accountOrdered(o, -listMem(cap(o.chunks)))
		o.chunks = nil
	}
}

// splitChunk moves the upper half of chunk c to one of its own.
func splitChunk[K, V any](o *ordered[K, V], c int) {
	chunk := o.chunks[c]
	half := len(chunk) / 2
	upper := append(make([]orderedItem[K, V], 0, orderedChunk), chunk[half:]...)
	clear(chunk[half:])
	o.chunks[c] = chunk[:half]
	if c == len(o.chunks)-1 { // keys that arrive nearly in order, such as deadlines, would leave every chunk half empty
		resizeChunk(o, c, half)
	}
	insertChunk(o, c+1, upper)
}

func deleteOrderedAt[K, V any](o *ordered[K, V], c, i int) {
	o.n--
	chunk := o.chunks[c]
	last := len(chunk) - 1
	if last == 0 {
		removeChunk(o, c)
		return
	}
	copy(chunk[i:], chunk[i+1:])
	clear(chunk[last:])
	chunk = chunk[:last]
	o.chunks[c] = chunk
	if 4*last > cap(chunk) {
		return
	}
	if c+1 < len(o.chunks) && last+len(o.chunks[c+1]) <= orderedChunk/2 {
		resizeChunk(o, c, orderedChunk/2)
		o.chunks[c] = append(o.chunks[c], o.chunks[c+1]...)
		removeChunk(o, c+1)
		return
	}
	resizeChunk(o, c, 2*last)
}

// firstOrdered and lastOrdered are the elements at the ends; ok is false when there is none.
func firstOrdered[K, V any](o *ordered[K, V]) (key K, val *V, ok bool) {
	if o.n == 0 {
		return key, nil, false
	}
	p := &o.chunks[0][0]
	return p.key, &p.val, true
}

func lastOrdered[K, V any](o *ordered[K, V]) (key K, val *V, ok bool) {
	if o.n == 0 {
		return key, nil, false
	}
	chunk := o.chunks[len(o.chunks)-1]
	p := &chunk[len(chunk)-1]
	return p.key, &p.val, true
}

// eachOrdered calls fn with every element in order until it returns false.
func eachOrdered[K, V any](o *ordered[K, V], fn func(key K, val *V) bool) {
	for c := range o.chunks {
		for i := range o.chunks[c] {
			if p := &o.chunks[c][i]; !fn(p.key, &p.val) {
				return
			}
		}
	}
}

// eachOrderedFrom calls fn with every element from the first key that is not below key, in
// order, until it returns false.
func eachOrderedFrom[K, V any](o *ordered[K, V], key K, fn func(key K, val *V) bool) {
	c, i, _ := placeOrdered(o, key)
	for ; c < len(o.chunks); c, i = c+1, 0 {
		for ; i < len(o.chunks[c]); i++ {
			if p := &o.chunks[c][i]; !fn(p.key, &p.val) {
				return
			}
		}
	}
}

// eachOrderedDownFrom is eachOrderedFrom in the other direction, beginning at the last key that is not
// above key.
func eachOrderedDownFrom[K, V any](o *ordered[K, V], key K, fn func(key K, val *V) bool) {
	c, i, found := placeOrdered(o, key)
	if !found {
		i--
	}
	for ; c >= 0; c-- {
		if c < len(o.chunks) {
			for ; i >= 0; i-- {
				if p := &o.chunks[c][i]; !fn(p.key, &p.val) {
					return
				}
			}
		}
		if c > 0 {
			i = len(o.chunks[c-1]) - 1
		}
	}
}

// cloneOrdered is a deep copy, of values by copy, that belongs to total.
func cloneOrdered[K, V any](o *ordered[K, V], total *int64, copyVal func(V) V) ordered[K, V] {
	c := newOrdered[K, V](o.cmp, total)
	eachOrdered(o, func(key K, val *V) bool {
		setOrdered(&c, key, copyVal(*val))
		return true
	})
	return c
}

// releaseOrdered takes the map off its owner's sum; it is not to be used any more, but stays intact for a rollback.
func releaseOrdered[K, V any](o *ordered[K, V]) { *o.total -= o.mem }
