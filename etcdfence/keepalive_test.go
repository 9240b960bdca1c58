package etcdfence

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// manualKeeper renews a term's lease when the test says so. The term's own keeper sleeps through the test.
func manualKeeper(term *Term) *keeper {
	return &keeper{t: term, lease: term.lease, kept: term.lease.sent, written: term.lease.sent}
}

// Two of three members stall. Every renewal succeeds through the third, and the log names the others.
func TestRenewalPassesStalledMembers(t *testing.T) {
	t.Parallel()
	var proxies []*testenv.Proxy
	var addrs []string
	for range 3 {
		p := testenv.NewProxy(t, strings.TrimPrefix(testEtcd.endpoints[0], "http://"))
		proxies, addrs = append(proxies, p), append(addrs, p.Addr())
	}
	e := newEnv(t)
	e.init(Sealed{})
	var log bytes.Buffer
	e.opts.Logger = slog.New(slog.NewTextHandler(&log, nil))
	s := e.openWith(dialMembers(t, addrs...))
	k := manualKeeper(e.campaign(s, "a", wal.Position{}))
	k.lease.ttl = DefaultLeaseTTL // for the timeouts; etcd keeps the lease for a minute
	testenv.Eventually(t, testenv.Patience, "all members are connected", func(ctx context.Context) error {
		probes := s.probeMembers(ctx)
		for _, addr := range addrs {
			if !slices.ContainsFunc(probes, func(p probe) bool { return p.member == addr }) {
				return fmt.Errorf("%s is not", addr)
			}
		}
		return nil
	})
	for _, p := range proxies[:2] {
		p.Blackhole(testenv.Up)
		defer p.Heal()
	}
	for range 3 {
		e.ok(k.renew(e.ctx()))
	}
	k.slow.wait()
	named := regexp.MustCompile(`slow_member=\S+`).FindString(log.String())
	if !strings.Contains(named, addrs[0]) || !strings.Contains(named, addrs[1]) {
		t.Errorf("%v stall, and the log says:\n%s", addrs[:2], &log)
	}
}

func TestSlowMember(t *testing.T) {
	for want, probes := range map[string][]probe{
		"b c":         {{member: "a"}, {member: "b", stalled: true}, {member: "c", leader: true}},
		"a c":         {{member: "a"}, {member: "b"}, {member: "c", leader: true}},
		"b,c unknown": {{member: "c", stalled: true}, {member: "b", stalled: true}, {member: "c", stalled: true}},
		"a unknown":   {{stalled: true}},
	} {
		if slow, leader := slowMember(probes, "a"); slow+" "+leader != want {
			t.Errorf("%+v: %s and %s, want %s", probes, slow, leader, want)
		}
	}
}

// A former etcd leader that resumes after a pause revokes the leases that it knew. The term survives that.
func TestTermSurvivesRevocationByFormerEtcdLeader(t *testing.T) {
	t.Parallel()
	members := stores.StartEtcd(t, 3, stores.EtcdOptions{})
	e := newEnvWith(t, dialMembers(t, members.Endpoints()...))
	e.opts.LeaseTTL = 9 * time.Second
	s := e.init(Sealed{})
	term := e.campaign(s, "a", wal.Position{})
	former := members.Leader()
	members.Stop(former)
	testenv.Eventually(t, testenv.Patience, "the leader key is on a new lease", func(ctx context.Context) error {
		st, err := s.State(ctx)
		if err == nil && st.Leader != nil && st.Leader.LeaseID == int64(term.lease.id) {
			err = errors.New("it is on the first")
		}
		return err
	})
	members.Cont(former)
	e.ok(s.revoke(e.ctx(), term.lease.id))
	pos := e.append(term, "one")
	st, err := s.State(e.ctx())
	e.ok(err)
	if st.Leader == nil || st.Leader.NodeID != "a" || st.Leader.Epoch != term.Epoch() {
		t.Fatalf("leader %+v, want epoch %d", st.Leader, term.Epoch())
	}
	e.ok(term.Resign(e.ctx()))
	e.campaign(e.open(), "b", pos)
}

// While it is unknown whether the leader key has moved, the new lease does not extend the deadline, and resigning
// removes the key from either lease.
func TestUnconfirmedLeaseMove(t *testing.T) {
	for name, fault := range map[string]func(sendFunc) (clientv3.OpResponse, error){
		"request lost": requestLost,
		"answer lost":  answerLost,
		"etcd is full": func(sendFunc) (clientv3.OpResponse, error) { return clientv3.OpResponse{}, rpctypes.ErrNoSpace },
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t)
			f := newFaults(t, e.cli)
			s := e.init(Sealed{})
			clock := newFakeClock()
			e.opts.Now = clock.Now
			term := e.campaign(e.openWith(f.cli), "a", wal.Position{})
			k := manualKeeper(term)
			k.raftTerm = k.lease.raftTerm + 1
			k.replaceLease(e.ctx())
			clock.advance(time.Second)
			k.written = term.s.clk.read()
			left := term.LeaseLeft()
			f.once("put", fault)
			if err := k.renew(e.ctx()); err == nil || term.LeaseLeft() != left {
				t.Fatalf("renewal: %v; lease left %v, before %v", err, term.LeaseLeft(), left)
			}

			term.lose(ErrResigned)
			term.close()
			term.wg.Wait()
			term.keeper.lease, term.keeper.leaving, term.signed = k.lease, k.leaving, false
			e.ok(term.Resign(e.ctx()))
			if st, err := s.State(e.ctx()); err != nil || st.Leader != nil || !st.renewal.Over {
				t.Fatalf("after resigning: %+v, %v", st, err)
			}
		})
	}
}

// A former etcd leader that has just resumed does not know a lease that was granted during its pause.
func TestStaleLeaseNotFoundDoesNotEndTerm(t *testing.T) {
	e := newEnv(t)
	f := newFaults(t, e.cli)
	s := e.init(Sealed{})
	clock := newFakeClock()
	e.opts.Now = clock.Now
	term := e.campaign(e.openWith(f.cli), "a", wal.Position{})
	k := manualKeeper(term)
	f.onRenew(func(func() (*clientv3.LeaseKeepAliveResponse, error)) (*clientv3.LeaseKeepAliveResponse, error) {
		return nil, rpctypes.ErrLeaseNotFound
	})
	clock.advance(time.Second)
	left := term.LeaseLeft()
	if err := k.renew(e.ctx()); err == nil || !term.Valid() || term.LeaseLeft() != left {
		t.Fatalf("renewal: %v; term: %v; lease left %v, before %v", err, term.Err(), term.LeaseLeft(), left)
	}
	e.ok(s.revoke(e.ctx(), term.lease.id))
	e.isErr(k.renew(e.ctx()), errDeposed)
	e.isErr(term.Err(), ErrLeaseLost)
}
