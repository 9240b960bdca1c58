package standby

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// lookEvery is the pause between two looks of a primary, and lookTimeout bounds one.
	lookEvery   = 5 * time.Second
	lookTimeout = 10 * time.Second
	// ownEvery is the number of looks for each read of the region's own bucket.
	ownEvery = 12
	// startTimeout is the most that an unreachable region delays a node's start.
	startTimeout = 2 * time.Second
)

// Lookout fences a shard once the other region's bucket records a promotion. That is the first step of the region's
// daemon, which may not be running. It only lists and reads pair/, and no failure affects the node.
// Its methods may be called concurrently.
type Lookout struct {
	Etcd    clientv3.KV // the main etcd
	Cluster string
	Modes   etcdfence.Modes
	Own     *s3segments.Store
	Peers   []*pairstore.Bucket // those that are not of the pair have no effect
	Log     *slog.Logger

	started, failing atomic.Bool
	looks            atomic.Uint64
	stored           atomic.Pointer[pairing.Record] // as last read from Own
}

// AtStart looks once in a node's life, before it can lead. It reports whether it has fenced the shard.
func (l *Lookout) AtStart(ctx context.Context) bool {
	return len(l.Peers) > 0 && !l.started.Swap(true) && l.look(ctx, startTimeout)
}

// Run looks while the node accepts writes, until ctx ends.
func (l *Lookout) Run(ctx context.Context, writing func() bool) {
	for len(l.Peers) > 0 && backoff.Sleep(ctx, lookEvery) == nil {
		if writing() {
			l.look(ctx, lookTimeout)
		}
	}
}

// look gives each of the other buckets the time patience.
func (l *Lookout) look(ctx context.Context, patience time.Duration) bool {
	limited, cancel := context.WithTimeout(ctx, patience+2*lookTimeout)
	defer cancel()
	own, err := l.ownRecord(limited)
	if err != nil || own.Role() == pairing.RoleNone || !own.OwnsLog() {
		return false // the node reports that etcd is unavailable
	}
	var all sync.WaitGroup
	var fenced atomic.Bool
	errs := make([]error, len(l.Peers))
	for i, bucket := range l.Peers {
		all.Go(func() {
			reading, cancel := context.WithTimeout(limited, patience)
			defer cancel()
			v := pairing.View{Own: own}
			if v.Peer, errs[i] = bucket.Latest(reading); v.Superseded() {
				errs[i] = l.fence(limited, v)
				fenced.CompareAndSwap(false, errs[i] == nil)
			}
		})
	}
	all.Wait()
	err = errors.Join(errs...)
	if known := l.failing.Swap(err != nil); err != nil && !known && ctx.Err() == nil {
		l.Log.Warn("cannot check whether the other region was promoted", "err", err)
	}
	return fenced.Load()
}

// ownRecord returns the region's newest known record. etcd lacks one that a standby has appended while no daemon ran.
func (l *Lookout) ownRecord(ctx context.Context) (*pairing.Record, error) {
	if l.looks.Add(1)%ownEvery == 1 {
		reading, cancel := context.WithTimeout(ctx, lookTimeout)
		defer cancel()
		if r, err := pairstore.Latest(reading, l.Own); err == nil { // a deposed region stops even without its bucket
			l.stored.Store(r)
		}
	}
	own, _, err := pairstore.Published(ctx, l.Etcd, l.Cluster)
	if r := l.stored.Load(); r != nil && (own == nil || own.Number < r.Number) {
		own = r
	}
	return own, err
}

// fence uses the daemon's tag, so it cannot undo a later step.
func (l *Lookout) fence(ctx context.Context, v pairing.View) error {
	if !v.Deposed() { // the other region has a new standby, which may be this one if etcd's record is outdated
		if stored, err := pairstore.Latest(ctx, l.Own); stored == nil || stored.Number != v.Own.Number {
			return cmp.Or(err, errors.New("etcd does not have this region's newest record"))
		}
	}
	err := l.Modes.Fence(ctx, v.Own.Tag()+1)
	if err == nil {
		l.Log.Warn("stopped writes, because the other region was promoted; this region needs its mirror to rejoin", "generation", v.Peer.Generation)
	}
	return err
}
