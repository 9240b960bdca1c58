package etcdfence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/net/hedge"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// keeper renews a term's lease. It belongs to the term's keepAlive goroutine until that ends.
type keeper struct {
	t     *Term
	lease lease // the one to renew
	// leaving is the previous lease for as long as the leader key may still be attached to it; 0: none.
	leaving clientv3.LeaseID
	// When the last successful renewal was sent, and the last successful record of one.
	kept, written instant
	raftTerm      uint64 // etcd's, as of the last record
	slow          slowReporter
}

// signAfter is how long a lost term leaves its signature to Close or Resign, so that AskForHeadStart can come first.
const signAfter = 100 * time.Millisecond

// keepAlive renews the lease until the term is lost, then signs its end, so that
// the next primary need not wait for the lease to expire.
func (t *Term) keepAlive() {
	t.keeper.run(t.ctx)
	if backoff.Sleep(t.closing, signAfter) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(t.closing, t.lease.ttl)
	defer cancel()
	if err := t.sign(ctx); err != nil && t.closing.Err() == nil {
		t.s.log.Warn("cannot release the lease; it remains until it expires", "epoch", t.epoch, "err", err)
	}
}

func (k *keeper) run(ctx context.Context) {
	t := k.t
	defer k.slow.wait()
	var b backoff.Backoff
	for ctx.Err() == nil {
		due := renewEvery(k.lease.ttl) - t.s.clk.read().since(earlier(k.kept, k.written))
		if k.leaving == 0 && backoff.Sleep(ctx, due) != nil {
			return
		}
		switch err := k.renew(ctx); {
		case err == nil:
			b.Reset()
			k.replaceLease(ctx)
		case ctx.Err() == nil:
			t.s.log.Warn("lease renewal failed, retrying", "left", t.LeaseLeft(), "err", err)
			_ = backoff.Sleep(ctx, b.Next())
		}
	}
}

// endsTerm reports that the lease or the leader key is gone.
func endsTerm(err error) bool { return leaseGone(err) || errors.Is(err, errDeposed) }

// renew renews the lease and records that, concurrently.
func (k *keeper) renew(ctx context.Context) error {
	t, ttl := k.t, k.lease.ttl
	var record answer
	var recordErr error
	recorded := make(chan struct{})
	go func() {
		defer close(recorded)
		record, recordErr = k.ask(ctx, k.writeRenewal)
	}()
	kept, err := k.ask(ctx, func(ctx context.Context) (answer, error) {
		_, rev, err := t.s.renew(ctx, k.lease.id, renewTimeout(ttl))
		t.saw(rev)
		return answer{}, err
	})
	<-recorded
	return k.settle(kept, err, record, recordErr)
}

// settle takes the outcomes of a renewal and of its record. The deadline counts from the earlier of the two requests.
func (k *keeper) settle(kept answer, keptErr error, record answer, recordErr error) error {
	t, ttl := k.t, k.lease.ttl
	if recordErr == nil {
		k.written, k.raftTerm, k.leaving = record.sent, record.raftTerm, 0
	}
	if keptErr == nil && k.leaving == 0 { // a new lease counts only once the leader key is attached to it
		k.kept = kept.sent
	}
	to := earlier(k.kept, k.written).add(ttl - margin(t.s.o.DriftMargin, ttl))
	if !t.deadline.extend(t.s.clk.read(), to) && !broken.Is(broken.LeaseIgnored) {
		t.lose(fmt.Errorf("%w: not renewed in time", ErrLeaseLost))
	}
	// Only the record, which passes through raft, proves that the term is over. A former etcd leader that has just
	// resumed answers "not found" for a lease that was granted during its pause.
	if endsTerm(recordErr) {
		t.lose(fmt.Errorf("%w: %w", ErrLeaseLost, recordErr))
	}
	return cmp.Or(recordErr, keptErr)
}

// replaceLease gets a new lease after an election in etcd; the next renewal moves the leader key to it. A former
// etcd leader that was paused has missed the renewals, and may revoke the old lease when it resumes. The move
// keeps the key's CreateRevision, and so the epoch and the fence.
func (k *keeper) replaceLease(ctx context.Context) {
	s := k.t.s
	if k.raftTerm <= k.lease.raftTerm || s.tune.oneLease || broken.Is(broken.LeaseEndTrusted) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout(k.lease.ttl))
	defer cancel()
	l, err := s.grant(ctx, k.lease.ttl)
	switch {
	case err != nil:
		s.log.Debug("cannot replace the lease after an etcd election", "err", err)
	case l.ttl != k.lease.ttl:
		k.lease.raftTerm = l.raftTerm // successors wait for the TTL that the term began with
	default:
		s.log.Info("replacing the lease after an etcd election", "epoch", k.t.epoch)
		k.leaving, k.lease = k.lease.id, l
	}
}

// leases are those that the leader key may be attached to, the older one first.
func (k *keeper) leases() []clientv3.LeaseID {
	if k.leaving != 0 {
		return []clientv3.LeaseID{k.leaving, k.lease.id}
	}
	return []clientv3.LeaseID{k.lease.id}
}

// answer describes the attempt that succeeded.
type answer struct {
	sent     instant // before that attempt was sent
	raftTerm uint64
}

// hedgeAfter is how long a renewal may go unanswered before the next member is asked too, and hedgeEvery the
// interval from then on. An etcd election leaves only a fraction of a second of the lease.
func hedgeAfter(ttl time.Duration) time.Duration { return ttl / 10 }
func hedgeEvery(ttl time.Duration) time.Duration { return ttl / 40 }

// ask sends an idempotent request, and repeats it at one member after the other while it goes unanswered.
func (k *keeper) ask(ctx context.Context, request func(context.Context) (answer, error)) (answer, error) {
	s := k.t.s
	plan := hedge.Plan[answer]{Final: func(err error) bool { return permanent(err) || endsTerm(err) }}
	if s.lastClient().ActiveConnection() != nil { // a client inside etcd's process has no other member to ask
		plan.After, plan.Every = hedgeAfter(k.lease.ttl), hedgeEvery(k.lease.ttl)
	}
	var members etcdpick.Rotation
	var first etcdpick.Stream
	return plan.First(members.With(ctx), func(attemptCtx context.Context, n int) (answer, error) {
		switch n {
		case 0:
			attemptCtx = first.With(attemptCtx)
		case 1:
			k.slow.report(k.t.closing, s, first.Member(), plan.After)
		}
		asked := s.clk.read()
		a, err := request(attemptCtx)
		a.sent = s.countFrom(asked)
		return a, err
	})
}
