package defrag

import (
	"runtime/metrics"
	"time"
)

// heapReading is the state of Go's heap, in bytes.
type heapReading struct {
	objects  int64 // garbage included
	vacant   int64 // in spans that have objects
	free     int64 // pages that the runtime has not returned to the system
	headroom int64 // what may be allocated before the next collection ends
	cycles   uint64
}

func readHeap() heapReading {
	s := []metrics.Sample{
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/goal:bytes"},
		{Name: "/gc/cycles/automatic:gc-cycles"},
	}
	metrics.Read(s)
	bytes := func(i int) int64 { return int64(min(s[i].Value.Uint64(), 1<<60)) }
	return heapReading{objects: bytes(2), vacant: bytes(0), free: bytes(1), headroom: max(bytes(3)-bytes(2), 0), cycles: s[4].Value.Uint64()}
}

// idleAfter is how long free pages must go unused before they count as waste.
const idleAfter = 2 * time.Second

// retryAfter is when a pass without gain is repeated, since a checksum or a search may have held values in place.
const retryAfter = 10 * time.Minute

// heapWaste estimates how much of Go's heap a collection and a pass would return to the system.
type heapWaste struct {
	cycles   uint64
	peakData int64 // since the last collection
	// floating is the data that was deleted before the last collection ended. If that had begun already, it kept the data.
	floating int64
	// immovable are the vacant bytes that the last pass could not recover.
	immovable int64
	passedAt  time.Time
	// The least free memory since the start of the current period of idleAfter, and since that of the previous one.
	leastFree, idle int64
	period          time.Time
}

// observe returns the estimate, given the size of the data on the heap. Memory that the process will allocate before its
// next collection is no waste, so steady writes cause no defragmentation.
func (w *heapWaste) observe(r heapReading, data int64, now time.Time) int64 {
	if r.cycles != w.cycles {
		w.cycles, w.floating, w.peakData = r.cycles, w.peakData-data, data
	}
	if now.Sub(w.passedAt) >= retryAfter {
		w.immovable = 0
	}
	if now.Sub(w.period) >= idleAfter {
		w.idle, w.leastFree, w.period = w.leastFree, r.free, now
	}
	w.idle, w.leastFree = min(w.idle, r.free), min(w.leastFree, r.free)
	w.peakData, w.immovable = max(w.peakData, data), min(w.immovable, r.vacant)
	w.floating = max(min(w.floating, r.objects-w.peakData), 0)
	deleted := w.peakData - data + w.floating
	return max(r.vacant-w.immovable+w.idle+deleted-r.headroom, 0)
}

// leastGain is what a pass must recover to be worth repeating.
func leastGain(vacant int64) int64 { return max(vacant/16, 1<<20) }

// passed notes the result of a pass that began with so many vacant bytes, and reports whether to repeat it.
func (w *heapWaste) passed(vacant, emptied int64, now time.Time) (gained bool) {
	gained = emptied >= leastGain(vacant)
	if w.immovable, w.passedAt = vacant, now; gained {
		w.immovable = 0
	}
	return gained
}
