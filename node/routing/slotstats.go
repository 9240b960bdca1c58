package routing

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// SlotCounters count the requests of cluster clients for one slot. All but commands count only with
// cluster-slot-stats-enabled.
type SlotCounters struct {
	commands          int64
	cpu               time.Duration
	bytesIn, bytesOut int64
}

// slotTable has the counters of all slots.
type slotTable struct {
	// The first nPending of pending are the slots of the latest requests.
	// They are counted together, so that the cache misses overlap.
	nPending int
	pending  [128]uint16
	// recent are the low bits of each slot's commands. They are kept apart because every request adds to them,
	// and the full table does not stay in the CPU's cache.
	recent [slot.Count]uint8
	totals [slot.Count]SlotCounters
}

func (t *slotTable) count(at int) {
	t.pending[t.nPending] = uint16(at)
	if t.nPending++; t.nPending == len(t.pending) {
		t.countPending()
	}
}

func (t *slotTable) countPending() {
	for _, at := range t.pending[:t.nPending] {
		if t.recent[at]++; t.recent[at] == 0 {
			t.totals[at].commands += math.MaxUint8 + 1
		}
	}
	t.nPending = 0
}

// commands is the number of requests for a slot.
func (t *slotTable) commands(at int) int64 {
	t.countPending()
	return t.totals[at].commands + int64(t.recent[at])
}

// SlotUsage is what one slot takes on a node.
type SlotUsage struct {
	Slot     int
	Keys     int64 // in all databases
	Memory   int64 // bytes of the keys and values
	Indexes  int64 // its estimated share of the search indexes, in bytes
	Commands int64 // of cluster clients, since the node started

	cpuMicros, bytesIn, bytesOut int64
}

// Usage takes the lock and returns the usage of each slot that the shard owns, in order.
func (r *Router) Usage() []SlotUsage {
	r.env.Lock.Lock()
	defer r.env.Lock.Unlock()
	all, shares := r.usageOf(r.owned), r.env.IndexMemory()
	for i := range all {
		all[i].Indexes = shares[all[i].Slot]
	}
	return all
}

func (r *Router) usageOf(slots slot.Set) []SlotUsage {
	ks, all := r.env.Keyspace(), make([]SlotUsage, 0, slots.Len())
	for at := range slots.Slots() {
		u := SlotUsage{Slot: at, Memory: ks.SlotMemory(at)}
		if r.usage != nil {
			n := &r.usage.totals[at]
			u.Commands, u.cpuMicros, u.bytesIn, u.bytesOut = r.usage.commands(at), n.cpu.Microseconds(), n.bytesIn, n.bytesOut
		}
		all = append(all, u)
	}
	for i := range ks.NumDBs() {
		if db := ks.DB(i); db.Len() > 0 {
			for j := range all {
				all[j].Keys += int64(db.SlotLen(all[j].Slot))
			}
		}
	}
	return all
}

// Count counts the current request, which must have a slot.
func (r *Router) Count() { r.usage.count(r.current.number()) }

// Counters returns the counters of that slot. With Settings.SlotStats, the caller adds the request's cost to them.
func (r *Router) Counters() *SlotCounters { return &r.usage.totals[r.current.number()] }

// AddRequest adds the size of a request.
func (n *SlotCounters) AddRequest(args [][]byte) { n.bytesIn += requestSize(args) }

// AddReply adds the size of a reply, and the time that its command took.
func (n *SlotCounters) AddReply(size int, took time.Duration) {
	n.bytesOut += int64(size)
	n.cpu += took
}

// requestSize is the length of a request as an array of bulk strings.
func requestSize(args [][]byte) int64 {
	header := func(n int) int {
		size := len("$0\r\n")
		for ; n >= 10; n /= 10 {
			size++
		}
		return size
	}
	size := header(len(args))
	for _, a := range args {
		size += header(len(a)) + len(a) + len("\r\n")
	}
	return int64(size)
}

// slotMetric is a value that CLUSTER SLOT-STATS reports.
type slotMetric struct {
	name string
	of   func(*SlotUsage) int64
}

// slotMetrics are in Redis's order. Without cluster-slot-stats-enabled there is only the first.
var slotMetrics = []slotMetric{
	{"key-count", func(u *SlotUsage) int64 { return u.Keys }},
	{"memory-bytes", func(u *SlotUsage) int64 { return u.Memory }},
	{"cpu-usec", func(u *SlotUsage) int64 { return u.cpuMicros }},
	{"network-bytes-in", func(u *SlotUsage) int64 { return u.bytesIn }},
	{"network-bytes-out", func(u *SlotUsage) int64 { return u.bytesOut }},
}

func (r *Router) slotStats(x *command.Ctx, _ Client) {
	metrics := slotMetrics
	if !r.Settings.SlotStats {
		metrics = metrics[:1]
	}
	var usage []SlotUsage
	var ok bool
	switch {
	case len(x.Args) == 5 && command.EqualFold(x.Args[2], "SLOTSRANGE"):
		usage, ok = r.usageInRange(x)
	case command.EqualFold(x.Args[2], "ORDERBY"):
		usage, ok = r.usageInOrder(x, metrics)
	default:
		x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try CLUSTER HELP.")
	}
	if !ok {
		return
	}
	x.Out.Array(len(usage))
	for i := range usage {
		x.Out.Array(2)
		x.Out.Int(int64(usage[i].Slot))
		x.Out.Map(len(metrics))
		for _, m := range metrics {
			x.Out.BulkString(m.name)
			x.Out.Int(m.of(&usage[i]))
		}
	}
}

func (r *Router) usageInRange(x *command.Ctx) ([]SlotUsage, bool) {
	const invalid = "ERR Invalid or out of range slot"
	first, ok := x.IntWithin(3, 0, slot.Count-1, invalid)
	if !ok {
		return nil, false
	}
	last, ok := x.IntWithin(4, 0, slot.Count-1, invalid)
	if !ok {
		return nil, false
	}
	if first > last {
		x.Out.Errorf("ERR Start slot number %d is greater than end slot number %d", first, last)
		return nil, false
	}
	return r.usageOf(r.owned.Intersect(slot.SetOf(slot.Range{First: int(first), Last: int(last)}))), true
}

func (r *Router) usageInOrder(x *command.Ctx, metrics []slotMetric) ([]SlotUsage, bool) {
	by := slices.IndexFunc(metrics, func(m slotMetric) bool { return command.EqualFold(x.Args[3], m.name) })
	if by < 0 {
		x.Out.Error("ERR Unrecognized sort metric for ORDERBY.")
		return nil, false
	}
	limit, sign, limits, orders := int64(slot.Count), -1, 0, 0
	for i := 4; i < len(x.Args); i++ {
		switch arg := x.Args[i]; {
		case command.EqualFold(arg, "LIMIT") && i+1 < len(x.Args):
			var ok bool
			i++
			if limit, ok = x.IntWithin(i, 1, slot.Count, "ERR Limit has to lie in between 1 and 16384 (maximum number of slots)."); !ok {
				return nil, false
			}
			limits++
		case command.EqualFold(arg, "ASC"):
			sign, orders = 1, orders+1
		case command.EqualFold(arg, "DESC"):
			sign, orders = -1, orders+1
		default:
			x.SyntaxError()
			return nil, false
		}
		if limits > 1 || orders > 1 {
			x.Out.Error("ERR Multiple filters of the same type are disallowed.")
			return nil, false
		}
	}
	usage, of := r.usageOf(r.owned), metrics[by].of
	order := make([]*SlotUsage, len(usage))
	for i := range usage {
		order[i] = &usage[i]
	}
	slices.SortFunc(order, func(a, b *SlotUsage) int { return cmp.Or(sign*cmp.Compare(of(a), of(b)), a.Slot-b.Slot) })
	top := make([]SlotUsage, min(len(order), int(limit)))
	for i := range top {
		top[i] = *order[i]
	}
	return top, true
}
