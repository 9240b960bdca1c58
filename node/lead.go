package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/node/coord/kept"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// drainFor bounds how long a planned hand-over waits for what was executed to
// be committed; the lease bounds it too.
const drainFor = 5 * time.Second

// settleFor bounds how long it then waits for replicas, if clients use WAIT.
const settleFor = 100 * time.Millisecond

// errHandover ends a term because somebody asked for it.
var errHandover = errors.New("node: planned failover")

// lead is one term as primary, from the epoch's opening entry to its end. It
// returns nil when the node can follow the log with the data it has, and
// errReload when it has dropped uncommitted writes.
func (n *Node) lead(ctx context.Context, term *etcdfence.Term) error {
	previous := term.Tail().Epoch
	first := previous <= snapshot.ImportEpoch // nobody has led it yet
	n.elected.Store(true)
	n.upgrade.beginTerm(ctx, term)
	slots, err := n.slotsBeforeRecovery(ctx, term)
	if err == nil {
		err = n.openEpoch(ctx, term)
	}
	if err != nil {
		n.elected.Store(false)
		n.log.Warn("lost the term before it began", "epoch", term.Epoch(), "err", err)
		if n.kept.Held() && lost(term.Err()) {
			claimNextTerm(n, term)
		}
		n.closeTerm(ctx, term)
		return nil
	}
	if first {
		n.tryLevel(ctx, term, true) // so that its first clients find all commands
	}
	n.engine.Broker.Stream.AwaitEnd(lastMessagesBeforeTerm)
	lctx, cancel := context.WithCancelCause(ctx)
	n.insights.TermBegan(term.Epoch())
	p := n.newLeadership(term, cancel, first)
	var duties sync.WaitGroup
	duty := func(run func(context.Context)) {
		duties.Add(1)
		go func() { defer duties.Done(); run(lctx) }()
	}
	duty(func(ctx context.Context) { n.seal(ctx, p) }) // kept writes may need room in the head
	if n.kept.Held() {
		if err := finishKept(lctx, n, p); err != nil {
			cancel(nil)
			duties.Wait()
			return abandonTerm(ctx, n, term, err)
		}
	}
	p.begin(n, func() {
		n.engine.Lead(p)
		n.engine.BeginMoves(term.Sealed().EpochBase, slots)
	})
	n.caughtUp(n.engine.AppliedSeq()) // a node with kept writes was not until now
	n.log.Info("primary", "epoch", term.Epoch(), "seq", n.engine.Position().Seq)
	n.considerHandover()

	ending := make(chan struct{})
	duty(func(ctx context.Context) { n.region.awaitEnd(ctx, p, ending) })
	duty(n.engine.ExpireLoop)
	duty(n.engine.EvictLoop)
	duty(func(ctx context.Context) { n.checkLog(ctx, p) })
	duty(func(ctx context.Context) { n.scrubbing.run(ctx, n, p) })
	duty(func(ctx context.Context) { n.raiseLevel(ctx, p) })
	duty(func(ctx context.Context) { n.manageKeys(ctx, p) })
	duty(func(ctx context.Context) { n.encryption.roster.store(ctx, term, n.log) })
	duty(func(ctx context.Context) { n.moveSlots(ctx, p) })
	duty(func(ctx context.Context) { n.verifier.Lead(ctx, term) })
	duty(func(ctx context.Context) { n.followEtcdLeader(ctx, term.Epoch(), previous) })
	if n.cfg.clusterMode() {
		duty(func(ctx context.Context) { n.announcePrimary(ctx, p) })
	}

	var why error
	select {
	case <-term.Lost():
		why = etcdfence.ErrLeaseLost
	case <-p.appender.Done():
		why = p.appender.Err()
	case <-ending:
		why = errSwitchover
	case <-lctx.Done():
		why = context.Cause(lctx)
	}
	switchover := errors.Is(why, errSwitchover)
	planned := errors.Is(why, errHandover) || switchover || ctx.Err() != nil
	n.log.Info("stepping down as primary", "epoch", term.Epoch(), "why", why, "planned", planned)
	began := time.Now()
	if planned {
		n.drain(p)
	}
	drained := time.Since(began)
	p.deposed = !planned && lost(term.Err())
	clean := n.demote(p)
	if n.kept.Held() {
		claimNextTerm(n, term)
	}
	if switchover && clean {
		n.region.endLog(lctx, p, n.region.Mode())
	}
	cancel(nil)
	duties.Wait()
	n.endTerm(ctx, term, planned && !switchover) // after a switchover, the same node should lead
	n.log.Info("stepped down as primary", "epoch", term.Epoch(), "drained in", drained, "took", time.Since(began))
	if !clean && !n.kept.Held() {
		return errReload
	}
	return nil
}

// openEpoch puts the term's first entry into the log (invariant 4 of
// docs/ARCHITECTURE.md).
func (n *Node) openEpoch(ctx context.Context, term *etcdfence.Term) error {
	if broken.Is(broken.UnreadTail) {
		n.engine.Skip(term.Tail())
	}
	e := n.engine.Position().Next(wal.KindEpochOpened, term.Epoch(), n.clock.Now().UnixMilli(), []byte(n.cfg.NodeID))
	apply := n.engine.Apply
	if n.kept.Held() {
		e, apply = n.kept.Opening(term.Epoch(), n.cfg.NodeID), n.kept.Match
	}
	e.Level = n.engine.Level() // so a recovery finds the level even if no client has written
	if err := term.Append(ctx, e); err != nil {
		return fmt.Errorf("open epoch %d: %w", term.Epoch(), err)
	}
	return apply(e)
}

// newLeadership starts the log of an opened term, which begins with the kept writes.
func (n *Node) newLeadership(term *etcdfence.Term, end context.CancelCauseFunc, first bool) *leadership {
	e := n.engine
	at := e.Position() // only this goroutine applies entries
	p := &leadership{term: term, end: end, first: first, away: n.store.Outage, refuse: n.cfg.RefuseWrites, sealer: n.newSealer(term, at), check: newLogCheck()}
	p.headAtMost.Store(term.HeadBytes())
	n.chooseKey(p)
	cfg := wal.AppenderConfig{
		MaxBatch: n.cfg.MaxBatch, Stored: etcdfence.StoredBytes, Level: e.Level, Encrypter: p.encrypter.Load,
		InFlight: n.cfg.AppendsInFlight, Now: n.clock.Now,
		Committed: func(at wal.Position) {
			e.Commits.Commit(at.Seq)
			p.headAtMost.Store(term.HeadBytes())
			e.Flow.Committed()
			p.sealer.Committed(at, term.EntrySize(at.Seq))
			p.warnHead(n.log)
		},
		Appended: n.appended,
	}
	if n.kept.Held() {
		p.appender = n.kept.Resume(reservedWriter{term}, cfg)
	} else {
		p.appender = wal.NewAppender(reservedWriter{term}, term.Epoch(), at, cfg)
	}
	p.progress = p.appender
	return p
}

// begin makes the node serve in the term. lead tells the engine, whose lock is held.
func (p *leadership) begin(n *Node, lead func()) {
	term := p.term
	n.server.Stay()
	n.offLog.Store(false)
	n.engine.Lock()
	defer n.engine.Unlock()
	lead()
	n.leading.Store(p)
	n.opened.Store(term.Epoch())
	n.termsWon.Add(1)
	n.leader.Led(&etcdfence.Leader{NodeID: n.cfg.NodeID, Address: n.announce.any, TLSAddress: n.announce.tls, AZ: n.cfg.AZ, Epoch: term.Epoch(), Standby: p.standby})
	n.roleChanged()
}

// Abort implements engine.Term.
func (p *leadership) Abort(why error) { p.end(fmt.Errorf("node: a unit cannot be committed: %w", why)) }

// drain stops writes and waits for what was executed to be committed, so that
// a planned hand-over fails no write beyond a -READONLY.
func (n *Node) drain(p *leadership) {
	n.server.MoveOn()
	ctx, cancel := context.WithTimeout(context.Background(), min(drainFor, p.term.LeaseLeft()))
	defer cancel()
	if err := p.progress.Drain(ctx); err != nil {
		n.log.Warn("planned failover: some executed writes could not be committed", "err", err)
	}
	ctx, stop := context.WithTimeout(ctx, settleFor)
	defer stop()
	n.engine.Acks.Settle(ctx, p.progress.Committed())
}

// stopWriting refuses further writes. A command that takes its time and can stop is told to.
func (n *Node) stopWriting() {
	n.engine.Interrupt()
	defer n.engine.Unlock()
	n.engine.StopWriting()
}

// demote ends the term in the engine. It reports whether all that was
// executed is committed, so that the data is a prefix of the log; otherwise the
// data was dropped, or its writes are kept.
func (n *Node) demote(p *leadership) (clean bool) {
	n.stopWriting()
	var tail wal.Position
	var unfinished *wal.Unfinished
	switch {
	case p.standby:
		tail = n.engine.Position()
	case p.deposed:
		unfinished = p.appender.Suspend()
		tail = p.appender.Tail()
	default:
		p.appender.Close()
		tail = p.appender.Tail()
	}
	keep := unfinished != nil && kept.Eligible(unfinished, p.term.Sealed())

	irreplaceable := n.repair.Irreplaceable()
	n.engine.Interrupt()
	n.engine.Irreplaceable = irreplaceable
	keep = keep && engine.Keep(n.engine, tail.Seq+uint64(unfinished.Len()))
	clean = n.engine.StepDown(tail, p.term.LeaseLeft())
	if !clean {
		n.dropped.Store(&tail)
	}
	if !clean && keep {
		n.ready.Store(false)
		n.load.started.Store(time.Now().Unix())
		n.kept.Keep(unfinished, p.term.Sealed())
	}
	n.leading.Store(nil)
	n.elected.Store(false)
	n.leader.Led(nil)
	n.engine.Unlock()
	n.server.EndOfTerm()
	if !clean && irreplaceable {
		n.repair.SaveBeforeReload()
	}
	n.roleChanged()
	return clean
}

// endTerm lets go of the leader key: at once when planned, so that a replica
// can take over, otherwise as far as etcd can be reached.
func (n *Node) endTerm(ctx context.Context, term *etcdfence.Term, planned bool) {
	if planned {
		n.standBack()
		rctx, cancel := context.WithTimeout(context.Background(), drainFor)
		defer cancel()
		if err := term.Resign(rctx); err != nil {
			n.log.Warn("resign", "err", err)
		}
	}
	n.closeTerm(ctx, term)
}

// closeTerm ends what is left of a term. That etcd could not be told is no reason to
// wait: the node goes on as a replica when etcd is back. It is told then, for an etcd
// that was without a leader counts the lease anew, and nobody could lead meanwhile.
func (n *Node) closeTerm(ctx context.Context, term *etcdfence.Term) {
	if err := term.Close(); err != nil && !lost(err) {
		n.log.Warn("cannot record the end of the term in etcd, retrying", "epoch", term.Epoch(), "err", err)
		n.untold.Go(func() { _ = term.Resign(ctx) })
	}
}

// lost reports an error that merely says how the term ended.
func lost(err error) bool {
	return errors.Is(err, etcdfence.ErrLeaseLost) || errors.Is(err, etcdfence.ErrResigned) || errors.Is(err, wal.ErrFenced)
}

// watchHandover hears of planned hand-overs until ctx ends.
func (n *Node) watchHandover(ctx context.Context) error {
	return n.shard.WatchHandover(ctx, func(h etcdfence.Handover) { n.heardHandover(ctx, h) })
}

// handoverStands is how long a primary that was asked to hand over goes on looking
// for who could take the shard.
const handoverStands = 10 * time.Second

// handoverRequest is a request that waits for somebody to take over.
type handoverRequest struct {
	etcdfence.Handover
	until time.Time
}

// heardHandover takes part in a planned hand-over, as primary or as who comes next.
func (n *Node) heardHandover(ctx context.Context, h etcdfence.Handover) {
	n.placement.heard(h)
	if h.Cause == etcdfence.CausePin {
		return
	}
	if h.To != n.cfg.NodeID {
		// Kept by replicas, too: one may have won the shard and not know it yet.
		n.request.Store(&handoverRequest{h, time.Now().Add(handoverStands)})
	}
	switch {
	case n.leading.Load() != nil:
		n.considerHandover()
	case h.To == "" || h.To == n.cfg.NodeID:
		// While the primary commits what it has and lets go.
		if err := n.shard.Prepare(ctx); err != nil {
			n.log.Debug("no lease in advance of a planned failover", "err", err)
		}
	}
}

// considerHandover leaves the primary's place if that was asked for and another node is
// there to take the shard. It is called whenever one of both may have become so.
func (n *Node) considerHandover() {
	r := n.request.Load()
	if r == nil {
		return
	}
	p := n.leading.Load()
	switch {
	case p == nil || r.Epoch != p.term.Epoch():
	case time.Now().After(r.until):
		n.request.CompareAndSwap(r, nil)
	case r.Unfit != "" && mustStay(n, p):
		n.request.CompareAndSwap(r, nil)
		n.log.Warn("refusing an automatic failover during a repair or a switchover, or while writes wait for object storage", "to", r.To)
	case !canTakeOver(n.replicas(), r.To):
		n.log.Warn("failover requested, but the target replica is not ready yet", "to", r.To)
	default:
		p.end(errHandover)
	}
}

// canTakeOver reports whether a replica, the one named if one is, follows the
// log.
func canTakeOver(replicas []etcdfence.NodeInfo, to string) bool {
	for _, r := range replicas {
		if r.Role == RoleReplica.String() && (to == "" || r.ID == to) {
			return true
		}
	}
	return false
}
