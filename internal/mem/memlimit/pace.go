package memlimit

import (
	"math"
	"time"
)

const (
	// collectorShare is the fraction of one CPU that garbage collection should take.
	collectorShare = 0.03
	// leanShare is the fraction that it may take to keep the garbage within a tenth of the data.
	leanShare = 0.12
	// leastHeadroom keeps a small heap from being collected all the time.
	leastHeadroom = 8 << 20
	// ampleHeadroom is the most that a node with little data trades for speed.
	ampleHeadroom = 24 << 20
	// dataShare is the fraction of a node's memory that the manual gives to maxmemory.
	dataShare = 0.7
	// programMemory is what the manual adds for the program, the runtime and the log's buffers.
	programMemory = 100 << 20
	// runtimeMinimum is the heap size to which the runtime applies GOGC if less is live.
	runtimeMinimum = 4 << 20
	// Time constants of the average allocation rate. It rises quickly, so that a burst soon gets its headroom.
	rateRise = 200 * time.Millisecond
	rateFall = 3 * time.Second
)

// A reading is the process's memory at one moment. Sizes are in bytes.
type reading struct {
	live   int64 // Go's heap and stacks after the last collection
	heap   int64 // its objects now, including garbage
	arenas int64

	// Totals since the process started.
	allocated  int64
	cycles     int64
	cpuSeconds float64 // of the collector
}

// A workload estimates how fast garbage is produced, and what a collection costs.
type workload struct {
	last         reading
	bytesPerSec  float64
	cycleSeconds float64
}

// observe adds a reading that was taken elapsed after the previous one.
func (w *workload) observe(r reading, elapsed time.Duration) {
	rate, window := float64(r.allocated-w.last.allocated)/elapsed.Seconds(), rateFall
	if rate > w.bytesPerSec {
		window = rateRise
	}
	w.bytesPerSec += (rate - w.bytesPerSec) * (1 - math.Exp(-elapsed.Seconds()/window.Seconds()))
	if cycles := r.cycles - w.last.cycles; cycles > 0 {
		w.cycleSeconds = (w.cycleSeconds + (r.cpuSeconds-w.last.cpuSeconds)/float64(cycles)) / 2
	}
	w.last = r
}

// headroom is how much the heap may grow between collections in a process that should stay within size bytes.
//
// It is the least that keeps the collector within collectorShare, so a heap of long strings, which is cheap to mark,
// gets less than a heap of pointers. Beyond a tenth of the data, it grows only to keep the collector within leanShare.
// Garbage gets at most half of the memory that the data leaves free; clients and
// fragmentation need the rest. A process that has outgrown its size still gets an eighth of its heap, because
// collecting without pause would not make it fit.
func (w *workload) headroom(size int64) int64 {
	live, data := w.last.live, w.last.live+w.last.arenas
	within := func(share float64) int64 { return int64(w.bytesPerSec * w.cycleSeconds / share) }
	lean := max(data/10, ampleHeadroom-live/8)
	wanted := max(min(within(collectorShare), lean), within(leanShare))
	ample := max(live, data/16, ampleHeadroom)
	affordable := max((size-data)/2, live/8)
	return max(min(wanted, ample, affordable), leastHeadroom, live/32)
}

// percent is the headroom as a value of GOGC.
func (w *workload) percent(size int64) int {
	return int(100 * w.headroom(size) / max(w.last.live, runtimeMinimum))
}

// overruns reports whether the garbage so far leaves a collection too little room at a value of GOGC. The runtime would
// then make every goroutine that allocates wait for most of the marking, which takes a second in a heap of gigabytes.
// One of them usually holds the engine's lock.
func (w *workload) overruns(percent int) bool {
	garbage, headroom := w.last.heap-w.last.live, max(w.last.live, runtimeMinimum)*int64(percent)/100
	return garbage > headroom*3/4
}

// nodeSize is the memory that a node's data and garbage should stay within. A maxmemory of 0 is no limit.
func nodeSize(available, goMemLimit, maxmemory int64) int64 {
	if maxmemory == 0 {
		return available
	}
	size := int64(min(float64(available), float64(maxmemory)/dataShare))
	if goMemLimit < noSoftLimit {
		return max(size, available-programMemory)
	}
	return size
}

// worthSetting ignores small changes of GOGC, because a lower value may cost a collection.
func worthSetting(current, next int) bool { return 4*next > 5*current || 5*next < 4*current }
