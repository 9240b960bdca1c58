package node

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/coord/standby"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/wal"
)

// leadStandby is one read-only term. Its results are those of lead.
func (n *Node) leadStandby(ctx context.Context, term *etcdfence.Term) error {
	r := &n.region
	defer thawAtEnd(ctx, n.engine, n.repair.Irreplaceable)()
	n.elected.Store(true)
	lctx, cancel := context.WithCancelCause(ctx)
	p := &leadership{term: term, end: cancel, standby: true, progress: appliedLog{n.engine.AppliedSeq}, check: newLogCheck()}
	n.insights.TermBegan(term.Epoch())
	readOnly := &engine.Standby{AppliedSeq: n.engine.AppliedSeq, Epoch: term.Epoch(), EpochBase: term.Sealed().EpochBase, Lease: term, End: p.Abort}
	p.begin(n, func() { n.engine.Lead(readOnly) })
	n.log.Info("leader of a standby shard", "epoch", term.Epoch(), "seq", term.Tail().Seq)
	n.considerHandover()

	var duties sync.WaitGroup
	duties.Go(func() { n.checkLog(lctx, p) })
	duties.Go(func() { n.scrubbing.run(lctx, n, p) })
	duties.Go(func() { n.verifier.Lead(lctx, term) })
	duties.Go(func() { n.encryption.roster.store(lctx, term, n.log) })
	duties.Go(func() { n.upgrade.advanceInStandby(lctx) })
	duties.Go(func() { n.engine.ExpireLoop(lctx) }) // it deletes nothing in this term, but has other periodic work
	if n.cfg.clusterMode() {
		duties.Go(func() { n.announcePrimary(lctx, p) })
	}
	leader := &standby.Leader{
		Shard: n.shard, Segments: n.segments, Feed: r.feed(), Slots: term.SlotsPublisher(), Tracker: &r.Tracker,
		Data: n.engine, Moves: &n.engine.Moves, Every: standby.PollEvery(n.cfg.SegmentAge), Logger: n.log,
		Apply: func(ctx context.Context, e *wal.Entry) error {
			err := n.apply(ctx, e)
			if err == nil {
				n.appliedAt(e)
			}
			return err
		},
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

// appliedLog is the logProgress of a read-only term, in which nothing waits for a commit.
type appliedLog struct{ seq func() uint64 }

func (l appliedLog) Executed() uint64          { return l.seq() }
func (l appliedLog) Committed() uint64         { return l.seq() }
func (appliedLog) QueuedBytes() int64          { return 0 }
func (appliedLog) Depth() int                  { return 0 }
func (appliedLog) Drain(context.Context) error { return nil }
