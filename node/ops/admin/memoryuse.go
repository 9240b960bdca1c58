package admin

import (
	"os"
	runtimemetrics "runtime/metrics"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/node/engine"
)

// memoryUse is what the process holds. Garbage counts until it is collected.
type memoryUse struct {
	heap     uint64 // objects on the heap, and records in arenas
	active   uint64 // and the room between them, in spans and runs that hold some
	resident uint64 // and free spans and runs that were not given back to the system
	rss      uint64 // what the kernel says of the whole process
}

// The parts of Go's heap. runtime.ReadMemStats has them, too, but would stop the
// process for a moment, and anybody may send INFO.
const (
	heapObjects = "/memory/classes/heap/objects:bytes"
	heapUnused  = "/memory/classes/heap/unused:bytes"
	heapFree    = "/memory/classes/heap/free:bytes"
)

func readMemory(a arena.Stats) memoryUse {
	s := []runtimemetrics.Sample{{Name: heapObjects}, {Name: heapUnused}, {Name: heapFree}}
	runtimemetrics.Read(s)
	u := memoryUse{heap: s[0].Value.Uint64(), rss: residentBytes()}
	u.active = u.heap + s[1].Value.Uint64()
	u.resident = u.active + s[2].Value.Uint64()
	u.heap += uint64(a.Allocated)
	u.active += uint64(a.Active)
	u.resident += uint64(a.Resident)
	return u
}

// HeapBytes is the size of the objects on Go's heap.
func HeapBytes() uint64 {
	s := []runtimemetrics.Sample{{Name: heapObjects}}
	runtimemetrics.Read(s)
	return s[0].Value.Uint64()
}

// statm stays open, because opening it costs more than reading it.
var statm atomic.Pointer[os.File]

func residentBytes() uint64 {
	if statm.Load() == nil {
		f, err := os.Open("/proc/self/statm")
		if err != nil {
			return 0
		}
		if !statm.CompareAndSwap(nil, f) {
			f.Close()
		}
	}
	var b [64]byte
	n, _ := statm.Load().ReadAt(b[:], 0)
	_, rest, _ := strings.Cut(string(b[:n]), " ")
	pages, _, _ := strings.Cut(rest, " ")
	resident, _ := strconv.ParseUint(pages, 10, 64)
	return resident * uint64(os.Getpagesize())
}

// peak is the largest of the samples so far. It is safe for concurrent use.
type peak struct{ most atomic.Uint64 }

// observe adds a sample and returns the peak.
func (p *peak) observe(bytes uint64) uint64 {
	for {
		most := p.most.Load()
		if bytes <= most {
			return most
		}
		if p.most.CompareAndSwap(most, bytes) {
			return bytes
		}
	}
}

// memoryReport is memoryUse and what it is for.
type memoryReport struct {
	memoryUse
	used     uint64 // what maxmemory bounds
	usedPeak uint64
	peak     uint64 // of heap, since the process began
	startup  uint64 // heap when the node was made
	dataset  int64  // keys and values, and what finds them
	clients  int64
	queue    int64 // writes that wait for their commit
	keys     int
	dbs      []engine.DBView
	system   int64 // what the process may use
	conns    int
}

func (a *Admin) memoryReport(v *engine.View) memoryReport {
	status := a.node.Status()
	r := memoryReport{
		memoryUse: readMemory(v.Arena), startup: a.heapAtStart, clients: a.server.Memory(), system: status.SystemMemory, conns: a.server.Clients(),
		used: uint64(v.UsedMemory()), dataset: v.Dataset, dbs: v.DBs, queue: status.QueuedBytes,
	}
	r.peak, r.usedPeak = a.heapPeak.observe(r.heap), a.usedPeak.observe(r.used)
	for _, db := range v.DBs {
		r.keys += db.Keys
	}
	return r
}

// overhead is what clients and writes on their way take, and what the process took
// before there was data. Redis counts the tables of keys here, too; they are part of
// the dataset here, as they are part of what maxmemory bounds.
func (r *memoryReport) overhead() int64 { return int64(r.startup) + r.clients + r.queue }

// net is what has come to the heap since the start, at least 1.
func (r *memoryReport) net() int64 { return max(1, int64(r.heap)-int64(r.startup)) }

func ratio(a, b uint64) float64 {
	if b == 0 {
		return 0
	}
	return float64(a) / float64(b)
}

// Human prints bytes as Redis does: 1.50M.
func Human(n uint64) string { return string(appendHuman(nil, n)) }

func appendHuman(b []byte, n uint64) []byte {
	if n < 1024 {
		return append(strconv.AppendUint(b, n, 10), 'B')
	}
	const units = "KMGT"
	f, i := float64(n), -1
	for f >= 1024 && i < len(units)-1 {
		f /= 1024
		i++
	}
	return append(appendDecimal(b, f), units[i])
}
