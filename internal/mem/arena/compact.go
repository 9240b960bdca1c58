package arena

import (
	"math/bits"
	"unsafe"
)

// Relocate replaces all references to the slot at from by to, which has a copy of its bytes. If it returns
// false, it has changed nothing and the slot stays. It must not use the arena.
type Relocate func(from, to unsafe.Pointer) bool

// Progress counts the work of compaction.
type Progress struct {
	Moved, Refused int64 // slots
	Recovered      int64 // bytes that went back to the system, or to the pool's idle regions
}

// Recoverable is about how many bytes compaction would free. It leaves out the vacant slots of a
// class that do not add up to a run.
func (a *Arena) Recoverable() int64 {
	if len(a.regions) == 0 {
		return 0
	}
	bytes := a.unused
	for class := range a.bins {
		bytes += int64(a.bins[class].vacant/(runSize/int(sizes[class]))) * runSize
	}
	return bytes
}

// Compact does one step of a sweep over the arena, and reports whether the sweep has more. A step empties at
// most one run, and returns the empty runs of at most one region to the system. The arena may change between steps, but
// nothing may have been freed since the last Reclaim.
func (a *Arena) Compact(relocate Relocate, p *Progress) (more bool) {
	if len(a.regions) == 0 {
		return false
	}
	// Backwards, because the last region takes the place of one that leaves.
	if all := len(a.regions) * runCount; a.unswept == 0 || a.unswept > all {
		a.unswept = all
	}
	a.unswept--
	g, i := a.regions[a.unswept/runCount], a.unswept%runCount
	for ; i > 0 && !a.sparse(g, i); i-- {
		a.unswept--
	}
	if a.sparse(g, i) {
		a.unlink(&g.runs[i])
		a.evacuate(g, i, relocate, p)
	}
	if g.empty == allEmpty {
		a.unswept -= i
		p.Recovered += g.touched()
	} else if i == 0 {
		p.Recovered += a.trim(g)
	}
	return a.unswept > 0
}

// sparse reports whether run i of g is worth emptying: the other runs of its class have room for its slots, and
// it is no fuller than the average of those with room.
func (a *Arena) sparse(g *region, i int) bool {
	r := &g.runs[i]
	if !r.linked {
		return false
	}
	b, slots := &a.bins[r.class], capacity(i, r.class)
	return b.vacant >= slots && (slots-int(r.live))*b.runs >= b.vacant
}

// evacuate moves the slots out of run i of g, which must be unlinked.
func (a *Arena) evacuate(g *region, i int, relocate Relocate, p *Progress) {
	r := &g.runs[i]
	var vacant [runSize / align]bool
	for next := r.free; next != 0; next = *(*uint16)(unsafe.Add(r.base, next-1)) {
		vacant[(next-1)/align] = true
	}
	size := sizes[r.class]
	for off := head(i); off < r.fresh; off += size {
		if vacant[off/align] {
			continue
		}
		from, to := unsafe.Add(r.base, off), a.Alloc(int(size))
		copy(unsafe.Slice((*byte)(to), size), unsafe.Slice((*byte)(from), size))
		if relocate(from, to) {
			p.Moved++
			a.Free(from)
		} else {
			p.Refused++
			a.Free(to)
		}
	}
	if !r.full() {
		a.link(r)
	}
	a.pool.Reclaim()
}

// trim returns the memory of the empty runs of g to the system, and reports how many bytes that was.
func (a *Arena) trim(g *region) (bytes int64) {
	var runs uint32
	for i := range g.runs {
		if r := &g.runs[i]; g.returnable(i) > 0 {
			runs |= 1 << i
			bytes += int64(r.touched)
			r.touched = 0
		}
	}
	g.setTrimmed(g.trimmed | runs)
	for runs != 0 { // one system call for consecutive runs
		first := bits.TrailingZeros32(runs)
		end := first + bits.TrailingZeros32(^(runs >> first))
		discard(g.base, first*runSize+int(head(first)), end*runSize)
		runs = runs >> end << end
	}
	a.unused -= bytes
	a.pool.touched -= bytes
	return bytes
}

// MoveAll moves every slot and overwrites its former place, so that tests fail on a reference that relocate
// does not know. Nothing may have been freed since the last Reclaim.
func (a *Arena) MoveAll(relocate Relocate, p *Progress) {
	type usedRun struct {
		g *region
		i int
	}
	var all []usedRun
	for _, g := range a.regions {
		for used := ^g.empty; used != 0; used &= used - 1 {
			i := bits.TrailingZeros32(used)
			if all = append(all, usedRun{g, i}); g.runs[i].linked {
				a.unlink(&g.runs[i])
			}
		}
	}
	for _, u := range all {
		r := &u.g.runs[u.i]
		from, to := head(u.i), r.fresh
		if a.evacuate(u.g, u.i, relocate, p); r.live == 0 {
			fill(unsafe.Add(r.base, from), int(to-from))
		}
	}
}
