package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

// WatchLeader calls fn with who leads the shard, nil when nobody does, now and after each change,
// until ctx ends. It survives etcd being away, and keeps Heard true meanwhile. Who follows the log
// is told by Follow.
func (s *Shard) WatchLeader(ctx context.Context, fn func(*Leader)) error {
	g, gctx := errgroup.WithContext(ctx)
	// The leader key rarely changes, so its watch cannot tell that its member was lost together with the primary.
	// It is replaced whenever the watch of the renewals is, or if it misses an election which that one has seen.
	leader, doubt, elected := &leaderView{s: s, fn: fn}, make(chan struct{}, 1), make(chan int64, 1)
	g.Go(func() error {
		for {
			if err := leader.keepUntil(gctx, doubt, elected); !errors.Is(err, errResync) {
				return err
			}
		}
	})
	g.Go(func() error {
		return s.keepCurrent(gctx, &renewalView{s: s, doubt: doubt, elected: elected}, s.k.renewed)
	})
	return g.Wait()
}

// leaderView is the view behind WatchLeader.
type leaderView struct {
	s         *Shard
	fn        func(*Leader)
	epochBase int64
	told      *Leader
	known     bool         // something was told
	rev       atomic.Int64 // of the last read or event
}

// electionSkew is how long after the renewals' watch the leader's may report an election, which writes both keys.
const electionSkew = 100 * time.Millisecond

// keepUntil keeps the view current. It returns errResync at a signal, or if the view misses an election's revision.
func (v *leaderView) keepUntil(ctx context.Context, signal <-chan struct{}, elected <-chan int64) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return v.s.keepCurrent(ctx, v, v.s.k.leader) })
	g.Go(func() error {
		var election int64
		var due <-chan time.Time
		for {
			select {
			case <-signal:
				return errResync
			case election = <-elected:
				due = time.After(electionSkew)
			case <-due:
				if v.rev.Load() < election {
					return errResync
				}
			case <-ctx.Done():
				return nil
			}
		}
	})
	return g.Wait()
}

func (v *leaderView) Sync(ctx context.Context) (int64, error) {
	resp, err := v.s.read(ctx, clientv3.OpGet(v.s.k.sealed), clientv3.OpGet(v.s.k.leader))
	if err != nil {
		return 0, fmt.Errorf("read the leader key: %w", err)
	}
	sealed, l, err := v.s.pointers(kvOf(resp, 0), kvOf(resp, 1))
	if err != nil {
		return 0, err
	}
	if sealed != nil {
		v.epochBase = sealed.EpochBase
	}
	v.rev.Store(resp.Header.Revision)
	v.tell(l)
	return resp.Header.Revision, nil
}

func (v *leaderView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	last := events[len(events)-1]
	v.rev.Store(last.Kv.ModRevision)
	if last.Type != clientv3.EventTypePut {
		v.tell(nil)
		return nil
	}
	return v.put(last.Kv)
}

func (v *leaderView) put(kv *mvccpb.KeyValue) error {
	l, err := parseLeader(kv, v.epochBase)
	if err == nil {
		v.tell(l)
	}
	return err
}

// tell calls fn when there is something new.
func (v *leaderView) tell(l *Leader) {
	if v.known && (l == v.told || l != nil && v.told != nil && *l == *v.told) {
		return
	}
	v.told, v.known = l, true
	v.fn(l)
}

// renewalView keeps known when the primary was heard of.
type renewalView struct {
	s       *Shard
	doubt   chan<- struct{} // signalled at each Sync but the first
	elected chan<- int64    // gets the revision of a term's first event
	synced  bool
	lease   int64 // identifies the term of the last read or event
	signed  bool  // the current watch has seen a term end, and none begin
}

// Pulse is that of follower, until the primary's lease has run out. After a signed end, it expects a successor once.
func (v *renewalView) Pulse() time.Duration {
	now := v.s.clk.read().mono
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	if v.s.before.left(now, 0, 0, 0) == 0 && !v.signed {
		return 0
	}
	return time.Duration(v.s.before.renewal.TTL) * time.Second * 3 / 4
}

func (v *renewalView) Sync(ctx context.Context) (int64, error) {
	resp, err := v.s.read(ctx, clientv3.OpGet(v.s.k.renewed))
	if err != nil {
		return 0, fmt.Errorf("read the last renewal: %w", err)
	}
	if v.synced {
		select {
		case v.doubt <- struct{}{}:
		default:
		}
	}
	r, err := parseRenewal(kvOf(resp, 0))
	if err != nil {
		return 0, err
	}
	v.synced, v.lease, v.signed = true, r.Lease, false
	return resp.Header.Revision, v.s.sawRenewal(resp.Header.Revision, kvOf(resp, 0))
}

func (v *renewalView) Apply(ctx context.Context, events []*clientv3.Event, _ bool) error {
	last := events[len(events)-1]
	if last.Type != clientv3.EventTypePut {
		return v.s.sawRenewal(last.Kv.ModRevision, nil)
	}
	r, err := parseRenewal(last.Kv)
	if err != nil {
		return err
	}
	if r.Lease != v.lease {
		select {
		case v.elected <- last.Kv.ModRevision:
		case <-ctx.Done():
		}
	}
	v.lease, v.signed = r.Lease, r.Over
	return v.s.sawRenewal(last.Kv.ModRevision, last.Kv)
}
