package node

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
)

// Bounds of how often the primary looks whether object storage has the whole log. In
// between it is as often as six segments may be sealed for their age, so that looking
// costs little beside sealing. An idle shard is checked less often, unless a loss is known.
const (
	logCheckMin = time.Second
	logCheckMax = time.Minute
)

func logCheckEvery(segmentAge time.Duration) time.Duration {
	return min(max(6*segmentAge, logCheckMin), logCheckMax)
}

// logCheck is what the primary of a term knows of the sealed log in object storage.
type logCheck struct{ found atomic.Pointer[logState] }

// logState is how the last look went.
type logState struct {
	loss  *snapshot.Loss // nil: all is there
	since time.Time      // of the first look that found a loss
}

// checkLog looks now and then whether a node that starts would get all data, while this
// node is the primary and says so. That object storage is away is no finding: it leaves
// what was known.
func (n *Node) checkLog(ctx context.Context, p *leadership) {
	checker := snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Logger: n.log}).Checker(n.cfg.Shard)
	every := logCheckEvery(n.cfg.SegmentAge)
	var complete time.Time // when the log was last found complete; zero: it is not known to be
	for pause(ctx, every) == nil {
		if !n.checkDue(complete) {
			continue
		}
		complete = time.Time{}
		if err := checker.ReadOne(ctx); err != nil {
			n.log.Debug("cannot read a segment to check it", "err", err)
		}
		loss, err := checker.Look(ctx, p.sealedSeq())
		if err == nil && loss != nil {
			err = n.stillLeads(ctx, p)
		}
		if err != nil {
			n.log.Debug("cannot check the log in object storage", "err", err)
			continue
		}
		n.noteLog(p, loss)
		if loss == nil {
			complete = time.Now()
		}
	}
}

// stillLeads asks etcd whether the sealed pointer is this term's: a successor that seals
// and cleans up knows more.
func (n *Node) stillLeads(ctx context.Context, p *leadership) error {
	st, err := n.shard.State(ctx)
	if err == nil && (st.Leader == nil || st.Leader.Epoch != p.term.Epoch()) {
		err = fmt.Errorf("term %d is over", p.term.Epoch())
	}
	return err
}

// noteLog keeps what a look found, and logs where that begins and ends.
func (n *Node) noteLog(p *leadership, loss *snapshot.Loss) {
	before := p.check.found.Load()
	now := &logState{loss: loss}
	lost := before != nil && before.loss != nil
	switch {
	case loss != nil && lost:
		now.since = before.since
	case loss != nil:
		now.since = time.Now()
		n.log.Error("part of the log is missing from object storage: running nodes still have the data, but no node could restart",
			"missing", loss.Ranges(), "behind", loss.From, "damaged", loss.Damaged, "do", n.saveCommand(loss))
	case lost:
		n.log.Warn("the log in object storage is complete again", "after", time.Since(before.since).Round(time.Second))
	}
	p.check.found.Store(now)
}

// saveCommand is what saves the data that object storage has lost: from the replica that
// has applied the most, or else from this node.
func (n *Node) saveCommand(loss *snapshot.Loss) string {
	from, applied := n.announce.any, loss.Last()
	for _, r := range n.replicas() {
		if r.Role == RoleReplica.String() && !r.Repair.Disputed && r.Applied >= applied {
			from, applied = r.Address, r.Applied
		}
	}
	return "redoubt snapshot create --from-node " + from
}

// missingEntries is for metrics: how many sealed entries a node that starts would miss.
func (p *leadership) missingEntries() float64 {
	if s := p.check.found.Load(); s != nil && s.loss != nil {
		return float64(s.loss.Entries())
	}
	return 0
}

// infoSealedLog tells in INFO what a primary knows of the log in object storage.
func infoSealedLog(field infoField, n *Node, p *leadership) {
	s := p.check.found.Load()
	switch {
	case s == nil:
		field("sealed_log", "unchecked")
	case s.loss == nil:
		field("sealed_log", "ok")
	default:
		field("sealed_log", "incomplete")
		field("sealed_log_missing", s.loss.Ranges())
		if len(s.loss.Damaged) > 0 {
			field("sealed_log_damaged", strings.Join(s.loss.Damaged, ","))
		}
		field("sealed_log_since", s.since.UTC().Format(time.RFC3339))
		field("sealed_log_do", n.saveCommand(s.loss))
	}
}
