package repair

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// cause is why a node is quarantined. The zero cause is none.
type cause struct {
	text   string // is stored in etcd, so it names no key
	save   bool   // the data is saved before it is dropped
	halt   bool   // only a completed repair ends the quarantine
	inTurn bool   // one node reloads at a time
}

var (
	badEntry  = cause{text: "it cannot apply an entry of the log", save: true, halt: true}
	deposed   = cause{text: "an operator has chosen the log's version over its data", save: true, halt: true}
	outvoted  = cause{text: "its data differs from the primary's and from storage", save: true, inTurn: true}
	rejected  = cause{text: "a repair has rejected its version of the data", save: true}
	unclean   = cause{text: "its term has ended with uncommitted writes, and its data differs from the log", save: true}
	outOfDate = cause{text: "a repair has replaced the data that it loaded"}
)

// facts are the input of every decision.
type facts struct {
	record  etcdfence.Repair
	verdict *verdict.Verdict // nil: none
	loaded  uint64           // the record's generation that the node's data reflects

	id      string
	data    uint64 // see verdict.Node
	role    engine.Role
	standby bool
	peers   []etcdfence.NodeInfo
}

func (f facts) blamed() bool { return f.verdict.Blames(f.id, f.data) }

func (f facts) outcome(o verdict.Outcome) bool { return f.verdict != nil && f.verdict.Outcome == o }

// confirmed reports whether the verdict has found the node's present data to be right.
func (f facts) confirmed() bool {
	return f.verdict != nil && !f.outcome(verdict.Undecided) &&
		slices.ContainsFunc(f.verdict.Nodes, func(n verdict.Node) bool { return n.ID == f.id && n.Data == f.data && !n.Differs })
}

// inDoubt reports whether there is a difference, and the node's data is not known to be right.
func (f facts) inDoubt() bool { return f.verdict.Differs() && !f.confirmed() }

// incomparable reports whether no round could compare the node with another: it leads, and so has no replica that could
// publish, or its primary's version does not verify.
func (f facts) incomparable() bool {
	return f.role == engine.Primary || slices.ContainsFunc(f.peers, func(p etcdfence.NodeInfo) bool {
		return p.ID != f.id && !p.Repair.Supported && p.Role == engine.Primary.String()
	})
}

// agreed reports whether a record's last round, whose verdict f has, found the node's present data equal to the primary's.
func (f facts) agreed(r verdict.Record) bool {
	if r.Void == "" {
		return f.confirmed()
	}
	return len(r.Agreed) > 1 && slices.ContainsFunc(r.Agreed, func(n verdict.Node) bool { return n.ID == f.id && n.Data == f.data })
}

// irreplaceable reports whether the node's data may be right although storage would restore something else.
func (f facts) irreplaceable() bool {
	return f.disputed() || f.outcome(verdict.StorageDiffers) && f.confirmed() ||
		f.role == engine.Primary && slices.ContainsFunc(f.peers, func(p etcdfence.NodeInfo) bool { return p.Repair.Halted })
}

// disputed reports whether the node's data differs, and may yet be the only correct copy.
func (f facts) disputed() bool { return f.blamed() && !f.outcome(verdict.ReplicaDiffers) }

// quarantine returns why the node may neither serve its data nor lead with it.
func (f facts) quarantine() cause {
	stale := f.loaded < f.record.Floor
	logWon := f.verdict.Differs() && f.record.Rejected == f.verdict.Time.UnixNano()
	switch {
	case f.role == engine.Primary:
	case f.blamed() && f.outcome(verdict.ReplicaDiffers) && f.verdict.Storage.Compared:
		return outvoted
	case f.blamed() && (stale || logWon), logWon && f.outcome(verdict.StorageDiffers) && f.confirmed():
		return rejected
	case stale:
		return outOfDate
	}
	return cause{}
}

// mayClaim reports whether the node should execute the record's request.
func (f facts) mayClaim(now time.Time) bool {
	request := f.record.Request
	switch {
	case !request.Waiting(now):
		return false
	case request.Node != "":
		return request.Node == f.id
	case f.standby, f.role == engine.Loading, f.quarantine() != cause{}:
		return false
	case request.Action == etcdfence.KeepNodes:
		return f.role == engine.Replica && f.outcome(verdict.StorageDiffers) && f.confirmed()
	case request.Action != etcdfence.PublishSnapshot, f.inDoubt():
		return false
	}
	// A primary's snapshot pauses writes, and would overrule the nodes that cannot apply its log.
	return f.role == engine.Replica || !slices.ContainsFunc(f.peers, func(p etcdfence.NodeInfo) bool {
		return p.Repair.Halted || p.Repair.Supported && p.Role == engine.Replica.String()
	})
}

// keepNodesEvery bounds automatic repairs of storage. Each saves a copy of the data, and the fault may recur at once.
const keepNodesEvery = time.Hour

// mustRepairStorage reports whether the node should request KeepNodes.
func (f facts) mustRepairStorage(now time.Time) bool {
	last := f.record.Request
	if f.role != engine.Primary || f.standby || !f.outcome(verdict.StorageDiffers) || !f.confirmed() {
		return false
	}
	repaired := last.Action != etcdfence.PublishSnapshot && last.Done && last.Error == "" && last.Time.After(f.verdict.Time)
	return !repaired && (last.Action != etcdfence.KeepNodes || now.Sub(last.Time) > keepNodesEvery)
}
