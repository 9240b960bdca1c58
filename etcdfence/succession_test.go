package etcdfence

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// succession is a primary that hears nothing more from etcd, whose lease etcd has ended
// before its time, and the replica that takes over.
func succession(t *testing.T, e *env) (old, next *Term) {
	e.opts.LeaseTTL = 10 * time.Second
	f := newFaults(t, e.cli)
	e.init(Sealed{})
	old = e.campaign(e.openWith(f.cli), "a", wal.Position{})
	tail := e.append(old, "one")
	s := e.open()
	r := &recorder{}
	stop := e.follow(s, wal.Position{}, r)
	r.awaitTail(t, 1)

	f.on(requestsLost)
	t.Cleanup(func() { f.on(nil) }) // so that the term can be closed
	f.onRenew(func(func() (*clientv3.LeaseKeepAliveResponse, error)) (*clientv3.LeaseKeepAliveResponse, error) {
		return nil, errAnswerLost
	})
	e.ok(s.revoke(e.ctx(), old.lease.id))
	r.awaitEvent(t, "nobody")
	e.isErr(stop(), context.Canceled)
	if !old.Valid() {
		t.Fatalf("the term ended before the campaign: %v", old.Err())
	}
	next = e.campaign(s, "b", tail)
	return old, next
}

func requestsLost(string, sendFunc) (clientv3.OpResponse, error) {
	return clientv3.OpResponse{}, errAnswerLost
}

// Whoever wins leads only when the one before cannot answer any more.
func TestWinnerOutlastsThePredecessor(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		if old, next := succession(t, e); old.Valid() || !next.Valid() {
			t.Fatalf("epoch %d is valid: %v, its successor: %v", old.Epoch(), old.Valid(), next.Valid())
		}
	})
}

// A primary whose lease was ended early says so when it learns of it, and the next one
// need not wait for the rest.
func TestPredecessorSignsWhenItLearns(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		e.opts.LeaseTTL = 20 * time.Second
		s := e.init(Sealed{})
		old := e.campaign(s, "a", wal.Position{})
		tail := e.append(old, "one")
		r := &recorder{}
		replica := e.open()
		e.follow(replica, wal.Position{}, r)
		r.awaitTail(t, 1)
		e.ok(s.revoke(e.ctx(), old.lease.id))
		r.awaitEvent(t, "nobody")
		if left := replica.CampaignWait(tail); left < 10*time.Second {
			t.Fatalf("a campaign would wait %v for a primary that lives", left)
		}
		e.isErr(old.Append(e.ctx(), next(old, "two")), wal.ErrFenced) // so it learns
		testenv.Eventually(t, testenv.Patience, "the replica to hear that nobody answers", func(context.Context) error {
			if replica.CampaignWait(tail) > 0 {
				return errors.New("it would wait")
			}
			return nil
		})
		e.campaign(replica, "b", tail)
	})
}

// An etcd without a leader refuses at once, and counts leases anew when it has one: the
// end of a term is signed soon after, however long that took.
func TestEndIsSignedSoonAfterAnElection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		f := newFaults(t, e.cli)
		e.init(Sealed{})
		term := e.campaign(e.openWith(f.cli), "a", wal.Position{})
		var refused atomic.Int64
		f.on(func(_ string, send sendFunc) (clientv3.OpResponse, error) {
			if refused.Add(1) <= 20 {
				return clientv3.OpResponse{}, rpctypes.ErrNoLeader
			}
			return send()
		})
		ctx, cancel := context.WithTimeout(e.ctx(), 5*time.Second) // with usual waits it takes seven at least
		defer cancel()
		e.ok(term.Resign(ctx))
	})
}

// A lease that is kept is not enough: who comes next goes by what was written down.
func TestUnwrittenRenewalsDoNotCount(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		e.opts.LeaseTTL = 4 * time.Second
		f := newFaults(t, e.cli)
		e.init(Sealed{})
		term := e.campaign(e.openWith(f.cli), "a", wal.Position{})
		f.on(func(op string, send sendFunc) (clientv3.OpResponse, error) {
			if op == "put" {
				return clientv3.OpResponse{}, errAnswerLost
			}
			return send()
		})
		lostWithin(t, term, 8*time.Second)
		e.isErr(term.Err(), ErrLeaseLost)
		f.on(nil)
	})
}

// While etcd has no space for renewals the lease alone keeps a primary, and who comes
// next waits from its end.
func TestNoSpaceForRenewals(t *testing.T) {
	t.Parallel()
	members := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	e := newEnvWith(t, members.Client(t))
	e.opts.LeaseTTL = 2 * time.Second
	s := e.init(Sealed{})
	old := e.campaign(s, "a", wal.Position{})
	tail := e.append(old, "one")
	r := &recorder{}
	replica := e.open()
	e.follow(replica, wal.Position{}, r)
	r.awaitTail(t, 1)
	renewed := func(want bool) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "renewals to be written down, or not", func(context.Context) error {
			if replica.renews() != want {
				return errors.New("the replica hears otherwise")
			}
			return nil
		})
	}
	e.ok(members.RaiseNoSpace(e.ctx()))
	renewed(false)
	select {
	case <-old.Lost():
		t.Fatalf("lost without space in etcd: %v", old.Err())
	case <-time.After(old.lease.ttl + old.lease.ttl/4): // the last renewal written down has run out
	}
	e.ok(s.revoke(e.ctx(), old.lease.id))
	r.awaitEvent(t, "nobody")
	if left := replica.CampaignWait(tail); left < old.lease.ttl/2 {
		t.Fatalf("a campaign would wait %v, the lease was %v", left, old.lease.ttl)
	}
	e.ok(members.DisarmAlarms(e.ctx()))
	if next := e.campaign(replica, "b", tail); old.Valid() || !next.Valid() {
		t.Fatalf("valid: %v, its successor %v", old.Valid(), next.Valid())
	}
	renewed(true)
}

// Somebody who knows that a primary is dead says so also when its lease has ended.
func TestDeathIsSignedAfterTheLease(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	f := newFaults(t, e.cli)
	s := e.init(Sealed{})
	old := e.campaign(e.openWith(f.cli), "a", wal.Position{})
	tail := e.append(old, "one")
	f.on(requestsLost) // it signs nothing any more
	e.ok(s.revoke(e.ctx(), old.lease.id))
	for _, c := range []struct {
		address string
		want    bool
	}{{"another:6379", false}, {"a:6379", true}, {"a:6379", false}} {
		signed, err := s.RevokeLeaderIf(e.ctx(), func(l Leader) bool { return l.NodeID == "a" && l.Address == c.address })
		e.ok(err)
		if signed != c.want {
			t.Fatalf("signed for %s: %v, want %v", c.address, signed, c.want)
		}
	}
	e.campaign(e.open(), "b", tail) // at once, though the lease was a minute
	f.on(nil)
}

// Who has met what etcd does not hold any more, since it was put back to an earlier
// state, goes by what it now holds.
func TestRenewalOfAnEtcdPutBack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		e.opts.LeaseTTL = time.Second
		s := e.init(Sealed{})
		old := e.campaign(s, "a", wal.Position{})
		tail := e.append(old, "one")
		replica := e.open()
		stop := e.follow(replica, wal.Position{}, &recorder{})
		testenv.Eventually(t, testenv.Patience, "the replica to hear of a renewal", func(context.Context) error {
			if !replica.renews() {
				return errors.New("it has not")
			}
			return nil
		})
		e.isErr(stop(), context.Canceled)
		replica.before.asOf, replica.before.rev = 1<<40, 1<<40
		e.ok(old.Resign(e.ctx()))
		ctx, cancel := context.WithTimeout(e.ctx(), beforeExpiry)
		defer cancel()
		for {
			next, err := replica.Campaign(ctx, Candidate{NodeID: "b"}, tail)
			if err == nil {
				e.ok(next.Close())
				return
			}
			e.isErr(err, ErrLeaderExists)
		}
	})
}
