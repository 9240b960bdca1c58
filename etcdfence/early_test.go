package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
)

// dialMembers makes a client as the program's is.
func dialMembers(t testing.TB, endpoints ...string) *clientv3.Client {
	t.Helper()
	cli, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, DialTimeout: 5 * time.Second, DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 3 * time.Second,
		Logger: zap.NewNop(), DialOptions: etcdpick.DialOptions(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cli.Close() })
	return cli
}

// duel is a shard with a primary and a replica that takes over when it can.
type duel struct {
	primary, replica *Shard
	term             *Term
}

// succeed follows the log until nobody leads, and campaigns, until it has won. early: the
// term before was valid when its leader key was gone.
func (d *duel) succeed(ctx context.Context, applied wal.Position) (next *Term, early bool, err error) {
	for next == nil {
		fctx, vacant := context.WithCancel(ctx)
		r := &vacancy{vacant: vacant}
		err = d.replica.Follow(fctx, applied, r)
		if ctx.Err() != nil {
			return nil, early, ctx.Err()
		}
		if fctx.Err() == nil {
			return nil, early, err
		}
		early = early || d.term.Valid()
		if next, err = d.replica.Campaign(ctx, Candidate{NodeID: "replica"}, applied); permanent(err) {
			return nil, early, err
		}
	}
	return next, early, nil
}

// vacancy is a Handler that waits until nobody leads.
type vacancy struct {
	recorder
	vacant func()
}

func (v *vacancy) Leader(l *Leader) {
	if l == nil {
		v.vacant()
	}
}

// A real etcd ends a lease early, and the primary does not learn of it. Its successor leads only when the
// primary's local deadline has passed.
func TestLeasesEndedEarly(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	if old, next := succession(t, newEnv(t)); old.Valid() || !next.Valid() {
		t.Fatalf("epoch %d is valid: %v, its successor: %v", old.Epoch(), old.Valid(), next.Valid())
	}
}

// A leader of etcd that stood still for longer than a lease ends, when it goes on,
// leases that were renewed at its successor. Who then wins the shards begins only when
// their primaries cannot answer any more.
// Whether etcd does that depends on a race inside it, so this is a search. TestLeasesEndedEarly stages the result.
func TestStalledEtcdLeaderEndsLeasesEarly(t *testing.T) {
	testenv.Exhaustive(t)
	const shards = 40
	members := stores.StartEtcd(t, 3, stores.EtcdOptions{})
	olds, news := dialMembers(t, members.Endpoints()...), dialMembers(t, members.Endpoints()...)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	var early atomic.Int64
	for try := 0; early.Load() == 0; try++ {
		// On a busy machine it may take a few tries until etcd does.
		if ctx.Err() != nil {
			t.Fatalf("etcd ended no lease early in %d tries", try)
		}
		cluster := fmt.Sprintf("early-%d", try)
		rctx, stop := context.WithCancel(ctx)
		var all sync.WaitGroup
		var ready sync.WaitGroup
		for i := range shards {
			ready.Add(1)
			all.Go(func() {
				d := &duel{primary: Open(olds, cluster, i, Options{}), replica: Open(news, cluster, i, Options{})}
				d.primary.tune.oneLease = true // as when the move to a new lease comes too late
				err := d.primary.Initialize(rctx, Sealed{})
				if err == nil {
					d.term, err = d.primary.Campaign(rctx, Candidate{NodeID: "primary"}, wal.Position{})
				}
				if err == nil {
					err = d.term.Append(rctx, next(d.term, "open"))
				}
				ready.Done()
				if d.term != nil {
					defer d.term.Close()
					if err != nil && !d.term.Valid() {
						return // a busy machine has cost it its lease before the duel began
					}
				}
				if errors.Is(err, ErrLeaseLost) || errors.Is(err, ErrLeaderExists) || leaseGone(err) || errors.Is(err, context.DeadlineExceeded) {
					return // or its campaign, while etcd got over the try before
				}
				if err != nil {
					t.Errorf("shard %d: %v", i, err)
					return
				}
				next, was, err := d.succeed(rctx, d.term.Tail())
				if next == nil {
					if rctx.Err() == nil {
						t.Errorf("shard %d: %v", i, err)
					}
					return
				}
				defer next.Close()
				if was {
					early.Add(1)
				}
				if d.term.Valid() && next.Valid() {
					t.Errorf("shard %d: epochs %d and %d are valid at one time", i, d.term.Epoch(), next.Epoch())
				}
			})
		}
		ready.Wait()
		leader := members.Leader()
		members.Stop(leader)
		pause := time.NewTimer(DefaultLeaseTTL + DefaultLeaseTTL/2)
		<-pause.C
		members.Cont(leader)
		pause.Reset(DefaultLeaseTTL + DefaultLeaseTTL/2) // as long as any of them may answer
		<-pause.C
		stop()
		all.Wait()
	}
	t.Logf("%d leases of %d were ended early", early.Load(), shards)
}

// A replica whose watch is at a member that goes silent together with the primary
// notices the missing renewals, avoids that member, and takes over. Neither the periodic audit
// nor gRPC's keep-alive helps it here. TestDeafWatchDelaysNoFailover bounds the time.
func TestSilentMemberHidesNoVacancy(t *testing.T) {
	t.Parallel()
	const ttl = 4 * time.Second
	members := stores.StartEtcd(t, 3, stores.EtcdOptions{})
	lost := (members.Leader() + 1) % 3
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	primary := dialMembers(t, members.Endpoints()...)
	s := Open(primary, "silent", 0, Options{LeaseTTL: ttl})
	if err := s.Initialize(ctx, Sealed{}); err != nil {
		t.Fatal(err)
	}
	term, err := s.Campaign(ctx, Candidate{NodeID: "primary"}, wal.Position{})
	if err != nil {
		t.Fatal(err)
	}
	if err := term.Append(ctx, next(term, "open")); err != nil {
		t.Fatal(err)
	}

	// Its watch begins while it knows of that member alone.
	var stopped atomic.Bool
	var noticed atomic.Pointer[time.Time] // the replica's first transaction after the member stopped
	var wasted atomic.Int64               // transactions sent to the member while it must be excluded
	count := func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		var to peer.Peer
		now, excluded := time.Now(), false
		if stopped.Load() && strings.HasSuffix(method, "/Txn") {
			noticed.CompareAndSwap(nil, &now)
			excluded = now.Sub(*noticed.Load()) < ttl/2 // a failover that takes longer may meet the member's probe
		}
		err := invoke(ctx, method, req, reply, cc, append(opts, grpc.Peer(&to))...)
		if excluded && to.Addr != nil && strings.HasSuffix(members.Endpoints()[lost], to.Addr.String()) {
			wasted.Add(1)
		}
		return err
	}
	replica, err := clientv3.New(clientv3.Config{
		Endpoints: members.Endpoints()[lost : lost+1], Logger: zap.NewNop(),
		DialOptions: append(etcdpick.DialOptions(), grpc.WithChainUnaryInterceptor(count)),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer replica.Close()
	d := &duel{term: term, replica: Open(replica, "silent", 0, Options{LeaseTTL: ttl})}
	d.replica.tune.audit = time.Hour
	won := make(chan error, 1)
	go func() {
		next, _, err := d.succeed(ctx, term.Tail())
		if next != nil {
			defer next.Close()
		}
		won <- err
	}()
	testenv.Eventually(t, testenv.Patience, "the replica to hear of renewals", func(context.Context) error {
		if !d.replica.renews() {
			return errors.New("it has not")
		}
		return nil
	})
	replica.SetEndpoints(members.Endpoints()...)
	testenv.Eventually(t, testenv.Patience, "the replica to reach other members", func(ctx context.Context) error {
		for range 3 {
			if _, err := d.replica.State(ctx); err != nil {
				return err
			}
		}
		return nil
	})

	members.Stop(lost)
	stopped.Store(true)
	defer members.Cont(lost)
	primary.Close() // its requests do not arrive any more
	testenv.Eventually(t, testenv.Patience, "the replica to notice the silence", func(context.Context) error {
		if noticed.Load() == nil {
			return errors.New("it has not")
		}
		return nil
	})
	for range 6 { // members are used in turn, so these would reach each of them
		if _, err := d.replica.State(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-won; err != nil {
		t.Fatal(err)
	}
	if n := wasted.Load(); n > 0 {
		t.Fatalf("the replica sent %d transactions to the silent member", n)
	}
}

// A replica whose watch goes deaf when the primary dies takes over about as soon as one whose watch works.
func TestDeafWatchDelaysNoFailover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		const ttl = 4 * time.Second
		e.opts.LeaseTTL = ttl
		e.init(Sealed{})
		primary, replica := newFaults(t, e.cli), newFaults(t, e.cli)
		term := e.campaign(e.openWith(primary.cli), "primary", wal.Position{})
		tail := e.append(term, "open")
		var deaf atomic.Bool // applies to the first watch only
		var watches atomic.Int64
		replica.cli.Watcher = &badWatcher{watch: func(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
			in, out := e.cli.Watch(ctx, key, opts...), make(chan clientv3.WatchResponse, 100)
			if watches.Add(1) > 1 {
				return in
			}
			go func() {
				for resp := range in {
					if !deaf.Load() {
						out <- resp
					}
				}
			}()
			return out
		}}
		d := &duel{term: term, replica: e.openWith(replica.cli)}
		time.AfterFunc(2*ttl, func() {
			deaf.Store(true)
			primary.on(requestsLost)
			primary.onRenew(func(func() (*clientv3.LeaseKeepAliveResponse, error)) (*clientv3.LeaseKeepAliveResponse, error) {
				return nil, errAnswerLost
			})
		})
		died := time.Now().Add(2 * ttl)
		next, _, err := d.succeed(e.ctx(), tail)
		e.ok(err)
		defer next.Close()
		if took := time.Since(died); took < 0 || took > ttl*3/2 {
			t.Fatalf("the replica led after %v, the lease is %v", took, ttl)
		}
	})
}
