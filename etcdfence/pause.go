package etcdfence

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A pause asks the primaries in one etcd to start no append, so that Cut can read a moment at which their logs do not
// change. It is a key under pauses/, whose value is how long it may last. No guarantee depends on it.
const (
	firstPause = 250 * time.Millisecond
	maxPause   = 4 * time.Second
	// pauseTTL is when the key of a process that has died disappears.
	pauseTTL = 10 * time.Second
)

// requestPause pauses appends in some etcd clusters until resume is called, and for at most limit.
func (c *Cluster) requestPause(ctx context.Context, etcds []string, limit time.Duration) (resume func(), err error) {
	leases, err := gather(ctx, c, etcds, needsAll, func(ctx context.Context, to *conn) (l lease, err error) {
		err = to.retry(ctx, "pause appends", func() (err error) {
			if l, err = to.grant(ctx, pauseTTL); err == nil {
				put := clientv3.OpPut(fmt.Sprintf("%s%x", c.folders.pauses, l.id), limit.String(), clientv3.WithLease(l.id))
				_, err = to.do(ctx, "put", requestTimeout, clientv3.OpTxn(nil, []clientv3.Op{put}, nil))
			}
			return err
		})
		return l, err
	})
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
		defer cancel()
		var all sync.WaitGroup
		for etcd, l := range leases {
			all.Go(func() { _ = c.connTo(etcd).revoke(ctx, l.id) }) // otherwise the pause reaches its limit
		}
		all.Wait()
	}, err
}

// pauseGate delays a term's appends while a pause is in effect. The zero value is open.
type pauseGate struct {
	now  atomic.Pointer[pauseState]
	ends map[string]time.Time // of each pause, counted from when it was first seen; only set uses it
}

type pauseState struct {
	until    time.Time
	replaced chan struct{}
}

// set takes the keys under pauses/.
func (g *pauseGate) set(pauses map[string]string) {
	next, ends := &pauseState{replaced: make(chan struct{})}, map[string]time.Time{}
	for id, value := range pauses {
		end, known := g.ends[id]
		if !known {
			limit, _ := time.ParseDuration(value) // 0 if it is malformed
			end = time.Now().Add(min(limit, maxPause))
		}
		if ends[id] = end; end.After(next.until) {
			next.until = end
		}
	}
	g.ends = ends
	if was := g.now.Swap(next); was != nil {
		close(was.replaced)
	}
}

// wait returns when no pause is in effect, or ctx has ended.
func (g *pauseGate) wait(ctx context.Context) {
	for p := g.now.Load(); p != nil && time.Now().Before(p.until) && ctx.Err() == nil; p = g.now.Load() {
		select {
		case <-p.replaced:
		case <-time.After(time.Until(p.until)):
		case <-ctx.Done():
		}
	}
}

// watchPauses runs during a term outside main, which is never paused.
func (t *Term) watchPauses() {
	if err := t.s.watchFolder(t.ctx, t.s.folders.pauses, t.pauses.set); t.ctx.Err() == nil {
		t.s.log.Error("cannot watch for pauses; a snapshot of all shards will fail while this one takes writes", "err", err)
	}
}
