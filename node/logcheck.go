package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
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
type logCheck struct {
	found     atomic.Pointer[logState]
	requested chan struct{} // has a value if the next look is not to wait for its turn
	gap       atomic.Bool   // etcd has an unacknowledged etcdfence.Gap
}

func newLogCheck() logCheck { return logCheck{requested: make(chan struct{}, 1)} }

// logState is how the last look went.
type logState struct {
	loss    *snapshot.Loss // nil: all is there
	since   time.Time      // of the first look that found a loss
	began   time.Time      // it may have missed a later loss
	checked time.Time      // when it ended
}

// uncheckedOutage returns an outage that has ended since the last look. The bucket may have come back without its objects.
func (c *logCheck) uncheckedOutage(store *s3segments.Store) (s3segments.Outage, bool) {
	checked := time.Now().Add(-logCheckMax) // an earlier one was the previous primary's to check
	if s := c.found.Load(); s != nil {
		checked = s.checked
	}
	o := store.PastOutage()
	return o, o.Ended.After(checked)
}

// storeTrouble says why object storage cannot be relied on, and for how long it has failed. For a primary, an outage
// lasts until it has checked the log, because an all-clear invites a restart. On a replica, p is nil.
func storeTrouble(store *s3segments.Store, p *leadership) (why string, lasted time.Duration) {
	if o, away := store.Outage(); away {
		return o.Reason(), time.Since(o.Since)
	}
	if p == nil {
		return "", 0
	}
	if o, unchecked := p.check.uncheckedOutage(store); unchecked {
		return "the log has not been checked since this error: " + o.Reason(), o.Ended.Sub(o.Since)
	}
	return "", 0
}

// requestLogCheck has a primary look at its log now. On a replica, p is nil.
func (p *leadership) requestLogCheck() {
	if p == nil {
		return
	}
	select {
	case p.check.requested <- struct{}{}:
	default: // a look is pending already
	}
}

// logCheckEnv is what a logChecker needs of its node.
type logCheckEnv struct {
	store      *s3segments.Store
	shard      *etcdfence.Shard
	keys       *keyring.Ring
	log        *slog.Logger
	saves      bool // a loss is made up for from a node's memory
	due        func(last time.Time) bool
	stillLeads func(context.Context, *leadership) error
	note       func(p *leadership, loss *snapshot.Loss, began time.Time)
}

// logChecker is the state of checkLog.
type logChecker struct {
	logCheckEnv
	p        *leadership
	checker  *snapshot.Checker
	saver    memorySaver
	complete time.Time // when the log was last found complete; zero: it is not known to be
	gapRead  bool      // logCheck.gap has been read from etcd
}

// checkLog looks now and then whether a node that starts would get all data, while this node is the primary. It
// reports a loss, records it, and has a node save its memory. That object storage is away is no finding: it leaves
// what was known.
func (n *Node) checkLog(ctx context.Context, p *leadership) {
	env := logCheckEnv{
		store: n.store, shard: n.shard, keys: n.encryption.ring, log: n.log, saves: n.cfg.Snapshots.ScrubRate > 0,
		due: n.checkDue, stillLeads: n.stillLeads, note: n.noteLog,
	}
	c := logChecker{logCheckEnv: env, p: p, checker: openChecker(n), saver: memorySaver{shard: n.shard, log: n.log}}
	every := logCheckEvery(n.cfg.SegmentAge)
	turn := time.NewTimer(every)
	defer turn.Stop()
	tick := cadence.NewTicker(logCheckMin)
	defer tick.Stop()
	for {
		select {
		case <-turn.C:
			c.takeTurn(ctx)
			turn.Reset(every)
		case <-tick.C:
			c.readGap(ctx)
			if c.urgent(ctx) {
				c.lookInDoubt(ctx)
			}
		case <-p.check.requested:
			c.lookInDoubt(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func openChecker(n *Node) *snapshot.Checker {
	return snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Logger: n.log}).Checker(n.cfg.Shard)
}

// takeTurn is the periodic check, which also reads one segment.
func (c *logChecker) takeTurn(ctx context.Context) {
	if c.p.check.gap.Load() {
		c.gapRead = false // it may have been acknowledged
	}
	if !c.due(c.complete) {
		return
	}
	if err := c.checker.ReadOne(ctx); err != nil {
		c.log.Debug("cannot read a segment to check it", "err", err)
	}
	c.look(ctx)
}

func (c *logChecker) readGap(ctx context.Context) {
	if c.gapRead {
		return
	}
	gap, err := c.shard.Gap(ctx)
	if err != nil {
		return // an outage of etcd is reported elsewhere
	}
	c.p.check.gap.Store(gap != nil)
	c.gapRead = true
}

// urgent reports whether something has happened that may change the result of a look.
func (c *logChecker) urgent(ctx context.Context) bool {
	saved := c.saver.finished(ctx)
	_, unchecked := c.p.check.uncheckedOutage(c.store)
	_, away := c.store.Outage()
	return saved || (unchecked && !away)
}

// lookInDoubt is a look out of turn, which does not rely on the last one.
func (c *logChecker) lookInDoubt(ctx context.Context) {
	c.complete = time.Time{}
	c.look(ctx)
}

func (c *logChecker) look(ctx context.Context) {
	p, began, routine := c.p, time.Now(), !c.complete.IsZero()
	c.complete = time.Time{}
	loss, err := c.checker.Look(ctx, p.sealedSeq())
	if err == nil && loss != nil {
		err = c.stillLeads(ctx, p)
	}
	if err != nil {
		c.log.Debug("cannot check the log in object storage", "err", err)
		return
	}

	// Whatever has taken the log may have taken the data key, which must be back before a snapshot ends the loss.
	// manageKeys is too slow for that. A routine look that finds nothing saves the request.
	hasKey := true
	if !p.standby && (loss != nil || !routine) {
		hasKey = restoreDataKey(ctx, c.keys, c.log)
	}
	if before := p.check.found.Load(); loss == nil && !hasKey && before != nil && before.loss != nil {
		c.note(p, before.loss, began)
		return
	}

	c.note(p, loss, began)
	if loss == nil {
		c.complete = time.Now()
		c.saver.reset()
		return
	}
	if p.standby { // the mirror repairs its bucket
		return
	}

	// The record comes first, because the snapshot ends every other sign of the loss.
	if err := recordGap(ctx, c.shard, p, loss); err != nil {
		c.log.Warn("cannot record the gap in the log", "err", err)
		return
	}
	if c.saves {
		c.saver.request(ctx)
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
func (n *Node) noteLog(p *leadership, loss *snapshot.Loss, began time.Time) {
	before := p.check.found.Load()
	now := &logState{loss: loss, began: began, checked: time.Now()}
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

// missingEntries returns how many sealed entries a node that starts would miss, and when the check of that began.
func (p *leadership) missingEntries() (entries uint64, checked time.Time) {
	s := p.check.found.Load()
	switch {
	case s == nil:
		return 0, time.Time{}
	case s.loss == nil:
		return 0, s.began
	}
	return s.loss.Entries(), s.began
}

// infoSealedLog tells in INFO what a primary knows of the log in object storage.
func infoSealedLog(field infoField, n *Node, p *leadership) {
	_, unchecked := p.check.uncheckedOutage(n.store)
	s := p.check.found.Load()
	switch {
	case s == nil, s.loss == nil && unchecked:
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
