package node

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/internal/coord/standby"
	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/wal"
)

// errSwitchover ends a term because its region stops writing.
var errSwitchover = errors.New("node: switchover to another region")

// lead runs the kind of term that the shard's mode calls for. Its results are those of Node.lead.
func (r *region) lead(ctx context.Context, term *etcdfence.Term) error {
	_ = r.Observe(term.Sealed()) // watch acts on a rewind
	mode := term.Sealed().Mode
	if mode.Standby() {
		return r.leadStandby(ctx, term)
	}
	if _, logged, due := standby.Due(&r.Tracker, mode, term.Tail()); due {
		r.finishEnding(ctx, term, logged)
		return nil
	}
	return r.n.lead(ctx, term)
}

// awaitEnd is a duty of a primary. It ends the term of a fenced shard, and closes ending for a switchover. Before that it
// seals the head, so writes pause only for a short last segment, and not at all while object storage is unavailable.
func (r *region) awaitEnd(ctx context.Context, p *leadership, ending chan<- struct{}) {
	for {
		s, err := r.Await(ctx, func(s etcdfence.Sealed) bool { return s.Mode.Phase != etcdfence.Writing })
		if err != nil {
			return
		}
		if !s.Mode.Writes() {
			p.end(errFenced)
			return
		}
		err = r.While(ctx, func(m etcdfence.Mode) bool { return m == s.Mode }, p.sealer.SealNow)
		if err == nil {
			close(ending)
		}
		if err == nil || r.Mode() == s.Mode {
			return
		}
	}
}

// endLog ends the log of a term that serves no clients. After a failure, the next term continues.
func (r *region) endLog(ctx context.Context, p *leadership, mode etcdfence.Mode) {
	n := r.n
	err := whileLeading(ctx, p.term, func(ctx context.Context) error {
		return standby.EndLog{Modes: r.modes(), Term: p.term, Sealer: p.sealer, Tracker: &r.Tracker, Apply: n.apply}.Run(ctx, mode)
	})
	if err != nil {
		n.log.Warn("the log was not ended for the switchover", "err", err)
	}
}

// finishEnding is a term that only completes the end of the log.
func (r *region) finishEnding(ctx context.Context, term *etcdfence.Term, logged bool) {
	n := r.n
	defer n.closeTerm(ctx, term)
	n.log.Info("ending the log, which another region continues", "epoch", term.Epoch(), "seq", term.Tail().Seq)
	if !logged {
		if err := n.openEpoch(ctx, term); err != nil {
			n.log.Warn("lost the term before it began", "epoch", term.Epoch(), "err", err)
			return
		}
	}
	p := &leadership{term: term, sealer: n.newSealer(term, term.Tail())}
	sealing, stop := context.WithCancel(ctx)
	var sealer sync.WaitGroup
	sealer.Go(func() { n.seal(sealing, p) })
	r.endLog(ctx, p, term.Sealed().Mode)
	stop()
	sealer.Wait()
}

// whileLeading runs work with a context that ends with the term.
func whileLeading(ctx context.Context, term *etcdfence.Term, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		select {
		case <-term.Lost():
			cancel()
		case <-ctx.Done():
		}
	})
	return work(ctx)
}

// leadStandby is one read-only term.
func (r *region) leadStandby(ctx context.Context, term *etcdfence.Term) error {
	n := r.n
	defer thawAtEnd(ctx, n.engine)()
	n.elected.Store(true)
	lctx, cancel := context.WithCancelCause(ctx)
	p := &leadership{term: term, end: cancel, standby: true, progress: appliedLog{n.engine}}
	n.insights.TermBegan(term.Epoch())
	p.begin(n, (&engine.Standby{Engine: n.engine, Epoch: term.Epoch(), EpochBase: term.Sealed().EpochBase, Lease: term, End: p.Abort}).Lead)
	n.log.Info("leader of a standby shard", "epoch", term.Epoch(), "seq", term.Tail().Seq)
	n.considerHandover()

	var duties sync.WaitGroup
	duties.Go(func() { n.checkLog(lctx, p) })
	duties.Go(func() { n.encryption.roster.store(lctx, term, n.log) })
	duties.Go(func() { n.engine.ExpireLoop(lctx) }) // it deletes nothing in this term, but has other periodic work
	if n.cfg.clusterMode() {
		duties.Go(func() { n.announcePrimary(lctx, p) })
	}
	leader := &standby.Leader{
		Shard: n.shard, Segments: n.segments, Feed: r.feed(), Slots: term.SlotsPublisher(), Tracker: &r.Tracker, Engine: n.engine,
		Apply: r.apply, Every: standby.PollEvery(n.cfg.SegmentAge), Logger: n.log,
	}
	err := whileLeading(lctx, term, func(ctx context.Context) error { return r.While(ctx, etcdfence.Mode.Standby, leader.Run) })

	why := errors.Join(err, term.Err(), context.Cause(lctx))
	n.log.Info("stepping down as leader of a standby shard", "epoch", term.Epoch(), "mode", r.Mode().Phase.String(), "why", why)
	if term.Valid() {
		n.drain(p)
	}
	clean := n.demote(p)
	cancel(nil)
	duties.Wait()
	n.endTerm(ctx, term, errors.Is(why, errHandover) || ctx.Err() != nil)
	if !clean || errors.Is(err, standby.ErrBehind) {
		return fmt.Errorf("%w: %v", errReload, why)
	}
	return err
}

// apply applies an entry on a standby's leader.
func (r *region) apply(ctx context.Context, e *wal.Entry) error {
	err := r.n.apply(ctx, e)
	if err == nil {
		r.n.appliedAt(e)
	}
	return err
}

// appliedLog is the logProgress of a read-only term, in which nothing waits for a commit.
type appliedLog struct{ e *engine.Engine }

func (l appliedLog) Executed() uint64          { return l.e.AppliedSeq() }
func (l appliedLog) Committed() uint64         { return l.e.AppliedSeq() }
func (appliedLog) QueuedBytes() int64          { return 0 }
func (appliedLog) Depth() int                  { return 0 }
func (appliedLog) Drain(context.Context) error { return nil }
