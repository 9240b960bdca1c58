package etcdfence

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// predecessor is what a node knows of how long whoever led the shard last may still
// answer for it. That its lease has ended does not tell: an etcd leader that stood
// still ends leases, when it goes on, that were renewed at its successor.
//
// Times are by the monotonic clock. It never says that more has passed than has: a wall
// clock may be set forward.
type predecessor struct {
	asOf int64 // etcd's revision that this is of

	rev     int64         // ModRevision of the last renewal; 0: there is none
	renewal renewal       // the last one
	met     time.Duration // when it was met first: after it was written

	// For a shard without a renewal. Whoever led it last wrote the log's last epoch.
	vacant      time.Duration // when nobody was first found to lead
	vacantEpoch int64         // last epoch of the log then
	plainEpoch  int64         // newest epoch met of a version that writes no renewals
	ttl         time.Duration // longest lease met
}

// sees takes note of the renewal key as of a revision of etcd; nil: there is none.
func (p *predecessor) sees(asOf int64, kv *mvccpb.KeyValue, now time.Duration) error {
	if asOf < p.asOf {
		return nil // overtaken by what another request brought
	}
	r, err := parseRenewal(kv)
	if err != nil {
		return err
	}
	p.asOf = asOf
	if rev := kv.GetModRevision(); rev != p.rev {
		p.rev, p.renewal, p.met = rev, r, now
	}
	return nil
}

// leads takes note of who leads a log that ends in an epoch; nil: nobody.
func (p *predecessor) leads(l *Leader, last int64, now time.Duration) {
	switch {
	case l == nil && p.vacantEpoch != last:
		p.vacant, p.vacantEpoch = now, last
	case l != nil && l.TTL == 0:
		p.plainEpoch = l.Epoch
	case l != nil:
		p.ttl = max(p.ttl, time.Duration(l.TTL)*time.Second)
	}
}

// left is how long the predecessor may still answer, as far as a node knows that has
// applied the whole log, up to last; base is the shard's epoch base and ttl how long
// leases are that the node asks for itself.
func (p *predecessor) left(now time.Duration, last, base int64, ttl time.Duration) time.Duration {
	switch {
	case p.rev != 0 && p.renewal.Over:
		return 0
	case p.rev != 0:
		return max(0, p.met+time.Duration(p.renewal.TTL)*time.Second-now)
	case last <= base:
		return 0 // nobody has led it in this etcd
	case p.plainEpoch == last:
		return 0 // it says no more of itself
	case p.vacantEpoch == last:
		return max(0, p.vacant+max(ttl, p.ttl)-now)
	}
	return max(ttl, p.ttl)
}

// CampaignWait is how long a campaign of a node that has applied the whole log up to
// applied would wait at its beginning, for whoever led the shard last: it may still
// answer reads, unless it has signed that it does not. A node that has followed the
// log need hardly ever wait. Who has to wait long had better follow on meanwhile:
// another one may know more.
func (s *Shard) CampaignWait(applied wal.Position) time.Duration {
	s.mu.Lock()
	followed := s.followed
	s.mu.Unlock()
	if followed == nil {
		return 0 // it knows of nothing to wait for; the campaign reads it
	}
	left, _ := s.predecessorLeft(applied, followed.EpochBase)
	return left
}

// HeadStart returns the last primary if it has asked to campaign first, and a revision that identifies the request.
func (s *Shard) HeadStart() (nodeID string, request int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.before.renewal.HeadStart {
		return "", 0
	}
	return s.before.renewal.NodeID, s.before.rev
}

// Heard tells whether l, who leads as far as this node knows, has been heard of within its
// lease. If not, it is gone or this node has lost touch with etcd. Who writes no renewals
// counts as heard of.
func (s *Shard) Heard(l *Leader) bool {
	now := s.clk.read().mono
	s.mu.Lock()
	defer s.mu.Unlock()
	return l.TTL == 0 || s.before.left(now, 0, 0, 0) > 0
}

// predecessorLeft is how long a campaign has to wait, and the revision of the renewal
// by which that was judged.
func (s *Shard) predecessorLeft(applied wal.Position, base int64) (left time.Duration, rev int64) {
	now := s.clk.read().mono
	s.mu.Lock()
	defer s.mu.Unlock()
	if broken.Is(broken.LeaseEndTrusted) {
		return 0, s.before.rev
	}
	return s.before.left(now, applied.Epoch, base, time.Duration(seconds(s.o.LeaseTTL))*time.Second), s.before.rev
}

// sawRenewal takes note of the renewal key as of a revision of etcd.
func (s *Shard) sawRenewal(asOf int64, kv *mvccpb.KeyValue) error {
	now := s.clk.read().mono
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.before.sees(asOf, kv, now)
}

// seenTo is the revision of etcd that is known of the renewal key.
func (s *Shard) seenTo() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.before.asOf
}

// forgetPredecessor is for an etcd that was put back to an earlier state: what it now
// has is met for the first time.
func (s *Shard) forgetPredecessor() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.before = predecessor{}
}

// renews tells whether renewals are written down at present.
func (s *Shard) renews() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.before.rev != 0 && !s.before.renewal.Over
}

// sawLeader takes note of who leads a log that ends in an epoch.
func (s *Shard) sawLeader(l *Leader, last int64) {
	now := s.clk.read().mono
	s.mu.Lock()
	defer s.mu.Unlock()
	s.before.leads(l, last, now)
}
