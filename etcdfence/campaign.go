package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Candidate is who campaigns.
type Candidate struct {
	NodeID  string
	Address string // where clients will reach it, host:port
	AZ      string
	// TLSAddress is where they will reach it over TLS; empty: nowhere.
	TLSAddress string
}

// leaderValue is the leader key of a campaign under a sealed pointer.
func (c Candidate) leaderValue(ttl int64, sealed Sealed) string {
	l := storedLeader{Leader: Leader{NodeID: c.NodeID, Address: c.Address, TLSAddress: c.TLSAddress, AZ: c.AZ, TTL: ttl, Standby: sealed.Mode.Standby()}}
	if sealed.Mode != (Mode{}) {
		l.EpochBase = &sealed.EpochBase
	}
	return mustJSON(l)
}

// ballot is what etcd holds of a shard as far as a campaign depends on it.
type ballot struct {
	sealed  *sealedAt  // nil: not initialized
	renewed int64      // ModRevision of the last renewal, 0 when there is none
	leader  *Leader    // nil: nobody
	applied *wal.Entry // head entry the candidate applied last, nil when absent
	next    bool       // the head holds an entry after that
}

// mayLead decides whether a candidate that has applied the log up to applied
// may lead: nil, or why not.
func mayLead(b ballot, applied wal.Position) error {
	if b.sealed == nil {
		return ErrNotInitialized
	}
	if b.sealed.Mode.Phase == Fenced {
		return fmt.Errorf("%w: it is fenced", ErrMode)
	}
	if b.leader != nil {
		return fmt.Errorf("%w: node %s, epoch %d", ErrLeaderExists, b.leader.NodeID, b.leader.Epoch)
	}
	switch err := onLog(applied, b.sealed.Sealed, b.applied); {
	case errors.Is(err, ErrTrimmed):
		return fmt.Errorf("%w: applied %d, sealed up to %d", ErrNotCaughtUp, applied.Seq, b.sealed.Seq)
	case err != nil:
		return err
	case b.next:
		return fmt.Errorf("%w: applied %d, the log has later entries", ErrNotCaughtUp, applied.Seq)
	}
	return nil
}

// Campaign makes c the shard's leader, if nobody is and c has applied the whole
// log. It first waits for CampaignWait. Errors: ErrLeaderExists, also when somebody
// led a moment ago and may still answer, ErrNotCaughtUp (follow on and try again),
// ErrDiverged, ErrMode, ErrNotInitialized, wal.ErrEpoch when EpochBase is too low for
// the log, or ctx's. Whatever goes wrong, etcd is told to end the lease.
//
// A returned term owns the shard and its tail is applied; the caller appends
// the epoch's opening entry before it serves, and must Close or Resign.
func (s *Shard) Campaign(ctx context.Context, c Candidate, applied wal.Position) (*Term, error) {
	b, wait, err := s.planCampaign(ctx, applied)
	if err == nil && wait > 0 {
		s.log.Info("waiting for the previous primary's lease to expire", "for", wait.Round(time.Millisecond))
		err = backoff.Sleep(ctx, wait)
	}
	if err != nil {
		return nil, fmt.Errorf("campaign: %w", err)
	}
	l, err := s.campaignLease(ctx)
	if err != nil {
		return nil, fmt.Errorf("campaign: %w", err)
	}
	t, err := s.elect(ctx, c, applied, b, l)
	if err != nil {
		// ctx may be what ended the campaign; the lease still has to go.
		rctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.ttl)
		defer cancel()
		var rerr error
		if !refused(err) { // the vote may have gone through
			rerr = s.endTerm(rctx, l.id, newRenewal(c, l))
		}
		if rerr = errors.Join(rerr, s.revoke(rctx, l.id)); rerr != nil {
			s.log.Warn("cannot revoke the lease of a lost election; it remains until it expires", "ttl", l.ttl, "err", rerr)
		}
		return nil, fmt.Errorf("campaign: %w", err)
	}
	return t, nil
}

// planCampaign returns the ballot of the first vote, and how long that vote must wait until the last primary
// cannot answer any more. The vote then holds only if there has been no renewal since.
func (s *Shard) planCampaign(ctx context.Context, applied wal.Position) (b ballot, wait time.Duration, err error) {
	if b, err = s.firstBallot(ctx, applied); err != nil {
		return b, 0, err
	}
	wait, rev := s.predecessorLeft(applied, b.sealed.EpochBase)
	if wait > 0 { // what Follow was told may be out of date: the primary may have signed
		if b, err = s.readBallot(ctx, applied); err != nil {
			return b, 0, err
		}
		if err := mayLead(b, applied); err != nil {
			return b, 0, err
		}
		wait, rev = s.predecessorLeft(applied, b.sealed.EpochBase)
	}
	b.renewed = rev
	return b, wait, nil
}

// refused tells that no vote of a campaign went through. One that did may be regretted.
func refused(err error) bool {
	return errors.Is(err, ErrLeaderExists) || errors.Is(err, ErrNotCaughtUp)
}

// firstBallot is what the campaign's first vote goes by. What Follow was told
// serves without another trip to etcd: when it is out of date the vote fails and
// brings what is true.
func (s *Shard) firstBallot(ctx context.Context, applied wal.Position) (ballot, error) {
	s.mu.Lock()
	sealed := s.followed
	s.mu.Unlock()
	if sealed != nil && sealed.Seq <= applied.Seq && sealed.Mode.Phase != Fenced {
		return ballot{sealed: sealed}, nil
	}
	b, err := s.readBallot(ctx, applied)
	if err != nil {
		return b, err
	}
	return b, mayLead(b, applied)
}

// Prepare asks for the lease of a campaign that is about to begin, so that the
// campaign need not wait for it. A lease that no campaign takes within half of
// its time is forgotten and ends by itself.
func (s *Shard) Prepare(ctx context.Context) error {
	l, err := s.grant(ctx, s.o.LeaseTTL)
	if err != nil {
		return fmt.Errorf("prepare campaign: %w", err)
	}
	s.mu.Lock()
	s.prepared = &l
	s.mu.Unlock()
	return nil
}

// campaignLease is the lease that was prepared, or a new one.
func (s *Shard) campaignLease(ctx context.Context) (lease, error) {
	s.mu.Lock()
	l := s.prepared
	s.prepared = nil
	s.mu.Unlock()
	if l != nil && s.clk.read().since(l.sent) < l.ttl/2 {
		return *l, nil
	}
	return s.grant(ctx, s.o.LeaseTTL)
}

// elect votes until the outcome is known.
func (s *Shard) elect(ctx context.Context, c Candidate, applied wal.Position, b ballot, l lease) (*Term, error) {
	if margin(s.o.DriftMargin, l.ttl) >= l.ttl {
		return nil, fmt.Errorf("drift margin %v must be shorter than the lease of %v", s.o.DriftMargin, l.ttl)
	}
	judged := b.renewed
	var wait backoff.Backoff
	for gap := false; ; {
		// Measured before leading, so that a new leader is not held up by it;
		// that sealed has not moved since is part of the transaction.
		head, err := s.headSizes(ctx, b.sealed.Seq, applied.Seq)
		switch {
		case err == nil:
			b, err = s.vote(ctx, s.campaignTxn(c, l, applied, *b.sealed, judged), applied, &wait)
		case errors.Is(err, ErrTrimmed), errors.Is(err, wal.ErrGap) && !gap:
			// What was applied may be missing because etcd was put back: mayLead tells.
			gap = errors.Is(err, wal.ErrGap)
			b, err = s.readBallot(ctx, applied)
		}
		if err != nil {
			return nil, err
		}
		if b.elects(l) { // only a leader trims, so the head is still the one measured
			return s.won(newRenewal(c, l), applied, b, l, head)
		}
		if judged, err = s.mayVoteAgain(b, applied, judged); err != nil {
			return nil, err
		}
	}
}

// elects reports whether a vote with this lease has succeeded.
func (b ballot) elects(l lease) bool { return b.leader != nil && b.leader.LeaseID == int64(l.id) }

// mayVoteAgain decides whether a campaign continues after a ballot that does not elect it. judged is the revision
// of the renewal that it has waited for. The result is the one that its next vote compares.
func (s *Shard) mayVoteAgain(b ballot, applied wal.Position, judged int64) (int64, error) {
	if err := mayLead(b, applied); err != nil {
		return 0, err
	}
	if b.renewed == judged {
		return judged, nil
	}
	left, rev := s.predecessorLeft(applied, b.sealed.EpochBase)
	if left > 0 {
		return 0, fmt.Errorf("%w: the previous primary may still serve requests for another %v", ErrLeaderExists, left)
	}
	if id, _ := s.HeadStart(); id != "" { // the caller has not seen the request yet
		return 0, fmt.Errorf("%w: the previous primary %s has asked for a head start", ErrLeaderExists, id)
	}
	return rev, nil
}

// vote sends the campaign's transaction once and returns what the shard looks
// like after it, whoever leads it then.
func (s *Shard) vote(ctx context.Context, txn clientv3.Op, applied wal.Position, wait *backoff.Backoff) (ballot, error) {
	known := s.seenTo()
	resp, err := s.do(ctx, "campaign", attemptTimeout(s.o.LeaseTTL), txn)
	switch {
	case err == nil:
		return s.ballotOf(resp, known)
	case permanent(err):
		return ballot{}, err
	}
	s.log.Log(ctx, level(wait), "outcome of campaign unknown, retrying", "err", err)
	if cause := backoff.Sleep(ctx, wait.Next()); cause != nil {
		return ballot{}, cause
	}
	return s.readBallot(ctx, applied)
}

func (s *Shard) campaignTxn(c Candidate, l lease, applied wal.Position, sealed sealedAt, renewedRev int64) clientv3.Op {
	r := newRenewal(c, l)
	leader := clientv3.OpPut(s.k.leader, c.leaderValue(r.TTL, sealed.Sealed), clientv3.WithLease(l.id))
	renewal := clientv3.OpPut(s.k.renewed, mustJSON(r))
	cmps := []clientv3.Cmp{
		clientv3.Compare(clientv3.CreateRevision(s.k.leader), "=", 0),
		clientv3.Compare(clientv3.ModRevision(s.k.sealed), "=", sealed.rev),
		clientv3.Compare(clientv3.ModRevision(s.k.renewed), "=", renewedRev),
		clientv3.Compare(clientv3.CreateRevision(s.k.entry(applied.Seq+1)), "=", 0),
	}
	if sealed.Seq < applied.Seq {
		cmps = append(cmps, s.k.isThere(applied.Seq))
	}
	// Pieces past the tail belong to an entry that an earlier primary did not commit.
	orphans := clientv3.OpDelete(s.k.piecesAfter(applied.Seq), clientv3.WithRange(s.k.piecesEnd))
	return clientv3.OpTxn(cmps,
		append([]clientv3.Op{leader, renewal, orphans}, s.ballotGets(applied)...),
		s.ballotGets(applied))
}

func (s *Shard) ballotGets(applied wal.Position) []clientv3.Op {
	return []clientv3.Op{
		clientv3.OpGet(s.k.sealed), clientv3.OpGet(s.k.leader),
		clientv3.OpGet(s.k.entry(applied.Seq)),
		clientv3.OpGet(s.k.entry(applied.Seq+1), clientv3.WithKeysOnly()),
		clientv3.OpGet(s.k.renewed),
	}
}

func (s *Shard) readBallot(ctx context.Context, applied wal.Position) (ballot, error) {
	known := s.seenTo()
	resp, err := s.read(ctx, s.ballotGets(applied)...)
	if err != nil {
		return ballot{}, err
	}
	return s.ballotOf(resp, known)
}

// ballotOf decodes the answers to ballotGets, which end the response. known is the
// revision that etcd had at least when they were asked for.
func (s *Shard) ballotOf(resp *clientv3.TxnResponse, known int64) (b ballot, err error) {
	i := len(resp.Responses) - 5
	if b.sealed, b.leader, err = s.pointers(kvOf(resp, i), kvOf(resp, i+1)); err != nil {
		return b, err
	}
	if kv := kvOf(resp, i+2); kv != nil {
		if b.applied, err = s.header(kv); err != nil {
			return b, err
		}
	}
	b.next = kvOf(resp, i+3) != nil
	last := kvOf(resp, i+4)
	b.renewed = last.GetModRevision()
	if resp.Header.Revision < known {
		s.forgetPredecessor()
	}
	return b, s.sawRenewal(resp.Header.Revision, last)
}

// firstDeadline decides whether a candidate that b elects may begin its term, and returns the term's deadline.
func (s *Shard) firstDeadline(b ballot, applied wal.Position, l lease, now instant) (instant, error) {
	if err := onLog(applied, b.sealed.Sealed, b.applied); err != nil {
		return instant{}, err
	}
	epoch := b.leader.Epoch
	if b.leader.Standby != b.sealed.Mode.Standby() {
		return instant{}, fmt.Errorf("%w: it has changed during the campaign", ErrMode)
	}
	if epoch <= applied.Epoch && !b.leader.Standby {
		return instant{}, fmt.Errorf("%w: won epoch %d after %v; the shard was initialized with epoch base %d",
			wal.ErrEpoch, epoch, applied, b.sealed.EpochBase)
	}
	limit := l.sent.add(l.ttl - margin(s.o.DriftMargin, l.ttl))
	if now.since(limit) >= 0 {
		return instant{}, fmt.Errorf("%w: the campaign took longer than the lease of %v", ErrLeaseLost, l.ttl)
	}
	return limit, nil
}

// won starts the term that a campaign has won.
func (s *Shard) won(r renewal, applied wal.Position, b ballot, l lease, head headIndex) (*Term, error) {
	epoch, now := b.leader.Epoch, s.clk.read()
	limit, err := s.firstDeadline(b, applied, l, now)
	if err != nil {
		return nil, err
	}
	t := newTerm(s, l, r, epoch, applied, *b.sealed, head, limit)
	s.log.Info("won the election", "node", r.NodeID, "epoch", epoch, "tail", applied.Seq, "lease", l.ttl,
		"took", now.since(l.sent).Round(time.Millisecond))
	return t, nil
}
