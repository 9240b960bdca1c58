// Package verifier is a node's part in the comparison of memory and storage. Package snapshot/verdict has
// the records and the decisions.
//
// The primary, or a standby's leader, announces a pass in etcd with the seq of an entry: the last one if the shard
// is idle, otherwise one a little ahead. If a node has already passed it, or the log does not get there, the primary
// announces another. Each node computes the checksums of its data after that entry, in short steps between which the
// data changes, and then audits its secondary structures. One of them, the witness, then rebuilds the same data from storage.
//
// A difference leads to further passes at later entries. They confirm it, and narrow it down to keys.
package verifier

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/node/engine/sumpoint"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// Settings may change at any time.
type Settings struct {
	Interval   atomic.Int64 // verify-interval, a time.Duration
	CPUPercent atomic.Int64 // verify-cpu-percent
}

// Env is what a Verifier needs of its node.
type Env struct {
	Cluster  string
	NodeID   string
	Started  time.Time
	Settings *Settings
	Logger   *slog.Logger

	Lock   sync.Locker // the engine's, which guards Point
	Point  *sumpoint.Point
	DataID func() uint64

	Shard *etcdfence.Shard
	Peers func() []etcdfence.NodeInfo // the shard's other nodes
	Ring  *keyring.Ring

	Storage      func(hasRoom func(bytes int64) bool) snapshot.Reader
	Outage       func() error // why object storage is unavailable, or nil
	TempInMemory func() bool
	// FreeMemory is that of the machine and the cgroup, and Room is that within GOMEMLIMIT. See memlimit.Reclaiming.
	FreeMemory, Room func(need int64) int64
}

// Verifier answers passes (Run), and announces them while its node leads (Lead).
type Verifier struct {
	env              Env
	seen             atomic.Pointer[view]
	longestHold      atomic.Int64 // a time.Duration
	holds, longHolds atomic.Uint64
}

// view is the shard's keys in etcd at one time. It is immutable.
type view struct {
	known               bool
	revision, requested int64
	record              verdict.Record
	reports             map[string]verdict.Report
	outdated            chan struct{} // closed when there is a newer view
}

// New does no I/O.
func New(env Env) *Verifier {
	v := &Verifier{env: env}
	v.seen.Store(&view{outdated: make(chan struct{})})
	return v
}

// Run answers passes until ctx ends.
func (v *Verifier) Run(ctx context.Context) error {
	var answering sync.WaitGroup
	defer answering.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answering.Go(func() {
		for ctx.Err() == nil {
			v.answerUntilReplaced(ctx, v.seen.Load())
		}
	})
	return v.env.Shard.WatchVerification(ctx, func(s etcdfence.Verification) {
		close(v.seen.Swap(&view{
			known: true, revision: s.Revision, requested: s.Requested, record: verdict.Parse(s.Record), reports: verdict.Reports(s),
			outdated: make(chan struct{}),
		}).outdated)
	})
}

// await returns once ready accepts a view. It also asks at an interval, unless that is 0.
func (v *Verifier) await(ctx context.Context, every time.Duration, ready func(*view) bool) error {
	var tick <-chan time.Time
	if every > 0 {
		ticker := cadence.NewTicker(every)
		defer ticker.Stop()
		tick = ticker.C
	}
	for ctx.Err() == nil {
		now := v.seen.Load()
		if now.known && ready(now) {
			return nil
		}
		select {
		case <-now.outdated:
		case <-tick:
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}

// locked calls fn under the engine's lock, and returns how long it held that.
func (v *Verifier) locked(fn func()) time.Duration {
	v.env.Lock.Lock()
	defer v.env.Lock.Unlock()
	began := time.Now()
	fn()
	held := time.Since(began)
	v.longestHold.Store(max(v.longestHold.Load(), int64(held)))
	if v.holds.Add(1); held > time.Millisecond {
		v.longHolds.Add(1)
	}
	return held
}

// Record is the shard's record as this node last saw it.
func (v *Verifier) Record() verdict.Record { return v.seen.Load().record }

// Info writes the fields of INFO.
func (v *Verifier) Info(field func(name string, value any)) {
	r, outcome, running := v.Record(), "none", 0
	if r.Last != nil {
		outcome = string(r.Last.Outcome)
	}
	if r.Pass != nil {
		running = 1
	}
	field("verify_in_progress", running)
	field("verify_outcome", outcome)
	field("verify_rounds", r.Rounds)
	field("verify_differences", r.Differences)
	field("verify_unconfirmed", r.Unconfirmed)
	field("verify_holds", v.holds.Load())
	field("verify_holds_over_1ms", v.longHolds.Load())
	field("verify_longest_hold_us", time.Duration(v.longestHold.Load()).Microseconds())
}
