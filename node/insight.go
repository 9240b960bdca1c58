package node

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/ops/insights"
)

// newInsights connects a collector to the node. The server does not exist yet.
func (n *Node) newInsights() *insights.Collector {
	return insights.New(insights.Env{
		Engine:         n.engine,
		WatchObservers: n.shard.WatchObservers,
		Status:         n.reportStatus,
		Replication: func() (primary bool, headBytes int64, lag uint64) {
			if p := n.leading.Load(); p != nil {
				return true, p.term.HeadBytes(), 0
			}
			lag, _ = n.lag()
			return false, 0, lag
		},
		Traffic: func() (in, out uint64) { return n.server.Stats.NetInput.Load(), n.server.Stats.NetOutput.Load() },
		Clients: func() int { return n.server.Clients() },
		Admission: func(patience time.Duration) (admits, writes insight.Verdict, failures uint64) {
			return n.server.ClientVerdict(), n.server.WriteVerdict(patience), n.server.Failures()
		},
	})
}

// reportStatus describes the node's present state to an observer.
func (n *Node) reportStatus(q insight.Question) insight.Report {
	r := insight.Report{Applied: n.committedSeq(), MaxMemory: n.settings.Engine.Memory.Load(), HeadLimit: n.cfg.HeadLimit}
	var v insight.Vitals
	p := n.leading.Load()
	// The outage is read before the result of the check that ends it.
	v.StoreError, v.StoreErrorFor = storeTrouble(n.store, p)
	if v.StoreError != "" {
		r.Troubles = append(r.Troubles, "object storage does not answer: "+v.StoreError)
	}
	if p != nil {
		missing, checked := p.missingEntries()
		v.MissingEntries, v.SinceLogCheck = int64(missing), time.Since(checked)
	}
	if v.MissingEntries > 0 {
		r.Troubles = append(r.Troubles, fmt.Sprintf("object storage has lost %d entries of the log: `redoubt status` says how to save the data", v.MissingEntries))
	}
	if q.CheckLog {
		p.requestLogCheck()
	}
	if q.Vitals {
		view := n.engine.Published()
		_, lag := n.lag()
		v.Time, v.SegmentAge, v.Lag = time.Now(), n.cfg.SegmentAge, time.Duration(lag)*time.Millisecond
		v.DataBytes, v.Policy, v.SystemMemory = view.Dataset, view.MaxMemoryPolicy, n.settings.Memory
		v.Clients, v.MaxClients = int64(n.server.Clients()), n.settings.MaxClients.Load()
		v.FilesLimitClients = v.MaxClients >= n.settings.ClientFiles
		v.DifferingSlots, v.SinceMoveMismatch = n.metrics.Slots.Differing()
		v.DroppedWrites, v.SinceDroppedWrite = n.server.DroppedWrites(), n.server.SinceDroppedWrite()
		v.LongestWaits = longestWaits(n.engine.Flow.Delays(), n.leading.Load() != nil)
		v.KeyMismatches = n.engine.Users.Tokens.KeyMismatches(n.engine.Clock.Now())
		if p != nil {
			v.HeadBytes = p.term.HeadBytes()
		}
		if err := n.region.Status().Stalled; err != nil {
			v.StandbyError = err.Error()
		}
		r.Vitals = &v
	}
	if q.Slots {
		r.Slots = n.reportSlots()
	}
	return r
}

// reportSlots returns what a resharding plan and `redoubt status` need to know of this node, or nil if it is not in cluster mode.
func (n *Node) reportSlots() *insight.SlotUsage {
	if !n.cfg.clusterMode() {
		return nil
	}
	r := &insight.SlotUsage{Busy: n.engine.BulkWrite(), Stalled: n.metrics.Slots.Stalled(time.Now())}
	for _, u := range n.engine.Router.Usage() {
		r.Slots.Add(u.Slot)
		r.Keys += u.Keys
		r.Memory, r.Commands = append(r.Memory, u.Memory+u.Indexes), append(r.Commands, u.Commands)
	}
	return r
}
