package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node/coord/kept"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/ops/repair"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// errVacant ends a Follow: nobody leads the shard and this node may.
var errVacant = errors.New("node: the shard has no primary")

// standBackFor is how long a node that has just handed over lets others
// campaign first.
const standBackFor = 2 * time.Second

// follow keeps the node a replica until it has won a campaign; it then returns
// the term. errReload means that the data must be loaded again. After any error, kept writes must be discarded.
func (n *Node) follow(ctx context.Context) (*etcdfence.Term, error) {
	defer thawAtEnd(ctx, n.engine, n.repair.Irreplaceable)()
	for {
		if err := n.repair.Check(); err != nil {
			return nil, err
		}
		f := &follower{n: n}
		fctx, cancel := context.WithCancelCause(ctx)
		var refused error // outranks a concurrent cancellation, because the entry was applied in part
		f.apply = func(e *wal.Entry) error {
			if n.kept.Held() {
				return n.kept.Match(e)
			}
			err := n.apply(fctx, e)
			if repair.Quarantines(err) {
				refused = fmt.Errorf("entry %d: %w", e.Seq, err)
			}
			return err
		}
		f.end = cancel
		f.again = time.AfterFunc(time.Hour, f.reconsider)
		f.again.Stop()
		unwatch := n.repair.Interrupt(func() { cancel(repair.ErrQuarantine) })
		err := n.shard.Follow(fctx, n.engine.Position(), f)
		unwatch()
		f.stop()
		vacant := errors.Is(context.Cause(fctx), errVacant)
		cancel(nil)
		if refused != nil {
			return nil, fmt.Errorf("follow the log: %w", refused)
		}
		if vacant && ctx.Err() == nil {
			err = n.mayContinueLog(ctx, f.applied().Seq)
			if err == nil && !giveWay(ctx, n) {
				var term *etcdfence.Term
				if term, err = n.campaign(ctx, f.applied()); term != nil {
					if err = n.kept.Check(term.Sealed()); err == nil {
						return term, nil
					}
					n.closeTerm(ctx, term)
				}
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err == nil, errors.Is(context.Cause(fctx), repair.ErrQuarantine):
		case errors.Is(context.Cause(fctx), kept.ErrOvertaken):
			if n.kept.Held() { // unless the last of them has matched since
				return nil, context.Cause(fctx)
			}
		case n.kept.Held(): // only another primary trims past them, and a stranded node would serve them
			return nil, err
		case errors.Is(err, etcdfence.ErrTrimmed):
			if err := n.trackingLeader(ctx, n.readSegments); err != nil {
				return nil, err
			}
		case n.isStranded(ctx, err):
			if err := n.stranded(ctx, err); err != nil {
				return nil, err
			}
		case vacant:
			return nil, err
		default:
			return nil, fmt.Errorf("follow the log: %w", err)
		}
	}
}

// thawAtEnd keeps a snapshot of the memory from blocking the log once ctx has ended.
func thawAtEnd(ctx context.Context, e *engine.Engine, irreplaceable func() bool) (stop func() bool) {
	return context.AfterFunc(ctx, func() {
		if suspends(context.Cause(ctx)) || irreplaceable() {
			e.Abandon(e.Frozen()) // its memory can still be saved afterwards
		} else {
			e.StopFreezing()
		}
	})
}

// campaign tries to become the primary of the log that was applied so far.
// Neither a term nor an error: another node was first, or there is more of the
// log to apply.
func (n *Node) campaign(ctx context.Context, applied wal.Position) (*etcdfence.Term, error) {
	c := etcdfence.Candidate{NodeID: n.cfg.NodeID, Address: n.announce.any, TLSAddress: n.announce.tls, AZ: n.cfg.AZ}
	term, err := n.shard.Campaign(ctx, c, applied)
	if err == nil {
		return term, nil
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	again, err := afterCampaign(err)
	if !again {
		return nil, err
	}
	n.log.Warn("election failed, retrying", "err", err)
	return nil, pause(ctx, 100*time.Millisecond)
}

// afterCampaign judges why a campaign failed: worth another try after a pause,
// or else nil to follow on, or the error that ends the following.
func afterCampaign(err error) (again bool, _ error) {
	switch {
	case errors.Is(err, etcdfence.ErrLeaderExists), errors.Is(err, etcdfence.ErrNotCaughtUp):
		return false, nil
	case errors.Is(err, etcdfence.ErrDiverged), final(err):
		return false, err
	}
	return true, err
}

// pause waits for d with jitter. It returns ctx.Err, since callers pass its error on as a cancellation.
func pause(ctx context.Context, d time.Duration) error {
	if backoff.Sleep(ctx, d/2+rand.N(d)) != nil {
		return ctx.Err()
	}
	return nil
}

// readSegments applies what has been sealed and trimmed before this node got
// to it.
func (n *Node) readSegments(ctx context.Context) error {
	st, err := n.shard.State(ctx)
	if err != nil {
		return err
	}
	standby := st.Sealed.Mode.Standby() // its replicas get every entry this way
	if !standby {
		n.log.Info("catching up from segments", "from", n.engine.Position().Seq+1, "to", st.Sealed.Seq)
	}
	_, err = n.segments.Read(ctx, n.engine.Position(), st.Sealed.Seq, func(e *wal.Entry) error { return n.apply(ctx, e) })
	if err != nil && standby && ctx.Err() == nil && !final(err) && !s3segments.MissingOrDamaged(err) {
		n.log.Warn("cannot read the standby's segments, retrying", "err", err)
		return pause(ctx, time.Second)
	}
	if err != nil {
		// A segment that was cleaned up meanwhile is below a newer snapshot.
		return fmt.Errorf("%w: read segments: %w", errReload, err)
	}
	return nil
}

// follower is what a replica does with what Follow delivers. Its methods are
// called from one goroutine; reconsider from a timer's.
type follower struct {
	n     *Node
	apply func(*wal.Entry) error
	end   context.CancelCauseFunc
	again *time.Timer // calls reconsider once set
	// told and caughtUp: this Follow has said who leads and has delivered
	// everything. Before, what the node remembers may be long past.
	told, caughtUp atomic.Bool

	unread *wal.Entry // only of broken.UnreadTail
}

// applied is the place in the log that this node has got to.
func (f *follower) applied() wal.Position {
	if broken.Is(broken.UnreadTail) && f.unread != nil {
		return f.unread.Position()
	}
	return f.n.engine.Position()
}

// Entry applies one entry.
func (f *follower) Entry(e *wal.Entry) error {
	if broken.Is(broken.UnreadTail) {
		e, f.unread = f.unread, e
		if e == nil {
			return nil
		}
	}
	if err := f.apply(e); err != nil {
		return err
	}
	f.n.appliedAt(e)
	if f.caughtUp.Load() {
		f.n.rollCall.logWentOn()
	}
	if e.Kind == wal.KindEpochOpened {
		f.n.opened.Store(e.Epoch)
		f.n.sentinel.Changed()
	}
	return nil
}

// Leader hears who leads the shard.
func (f *follower) Leader(l *etcdfence.Leader) {
	f.n.region.leaderChanged(l)
	f.n.leader.Led(l)
	if l != nil {
		f.n.leaderless.Store(0)
	} else {
		f.n.leaderless.CompareAndSwap(0, time.Now().Unix())
	}
	f.n.sentinel.Changed()
	if l != nil {
		f.n.engine.MetPrimary()
		f.n.placement.sawPrimary(l.NodeID)
	}
	if l != nil && l.NodeID != f.n.cfg.NodeID {
		f.n.standBackUntil.Store(nil) // another node has taken over
	}
	f.told.Store(true)
	f.reconsider()
}

// CaughtUp hears that everything known was delivered.
func (f *follower) CaughtUp(tail uint64) {
	if !f.n.ready.Load() && !f.n.member.AdmitData() {
		return
	}
	if !f.n.kept.Held() {
		f.n.caughtUp(tail)
	}
	if f.n.leader.Leader() != nil {
		f.n.offLog.Store(false) // nobody leads a log that others have outrun
	}
	f.caughtUp.Store(true)
	f.reconsider()
}

// Handover leaves the shard to another node that a planned hand-over names.
func (f *follower) Handover(h etcdfence.Handover) {
	f.n.placement.heard(h)
	switch {
	case h.To == "" || h.Cause == etcdfence.CausePin:
	case h.To == f.n.cfg.NodeID:
		f.n.standBackUntil.Store(nil) // it may replace a request that named another node
	default:
		f.n.standBack()
	}
}

// reconsider ends the Follow when this node should campaign, or looks again
// when it is done standing back, or waiting for the last primary, for the roll call or for a nearer replica.
func (f *follower) reconsider() {
	back := f.n.standsBack()
	ready, led := f.told.Load() && f.caughtUp.Load(), f.n.leader.Leader() != nil
	switch {
	case f.n.region.Mode().Phase == etcdfence.Fenced:
	case mayCampaign(ready, led, time.Now(), back):
		// Whoever led last may still answer. Meanwhile it may say that it does not.
		if wait := f.n.shard.CampaignWait(f.n.engine.Position()); wait > 0 {
			f.again.Reset(wait)
			return
		}
		if f.n.awaitsRollCall() {
			f.again.Reset(rollCallEvery)
			return
		}
		if wait := f.n.headStartLeft(f.n.engine.Position().Epoch); wait > 0 {
			f.again.Reset(wait)
			return
		}
		f.end(errVacant)
	case mayCampaign(ready, led, back, back):
		f.again.Reset(time.Until(back))
	}
}

// Sealed hears how far the log is sealed.
func (f *follower) Sealed(s etcdfence.Sealed) {
	f.n.sealed.Store(s.Seq)
	if err := f.n.kept.Check(s); err != nil {
		f.end(err)
	}
	_ = f.n.region.Observe(s) // region.watch acts on a rewind
	if broken.Is(broken.UnreadTail) && f.unread != nil && f.unread.Seq <= s.Seq {
		f.Entry(nil) // or a shard at rest would never be caught up with
	}
}

func (f *follower) stop() { f.again.Stop() }

// standsBack is until when this node leaves the shard to others.
func (n *Node) standsBack() time.Time { return *cmp.Or(n.standBackUntil.Load(), &time.Time{}) }

// standBack leaves the shard to others for a while.
func (n *Node) standBack() { n.standBackUntil.Store(new(time.Now().Add(standBackFor))) }

// mayCampaign: a node campaigns when it has caught up, nobody leads, and it is
// not standing back for others.
func mayCampaign(caughtUp, led bool, now, standBackUntil time.Time) bool {
	return caughtUp && !led && !now.Before(standBackUntil)
}
