// Package repair is what a node does when its memory and the log disagree.
//
// A quarantined node keeps its data, and neither serves nor leads. It saves that data in the bucket before it reloads.
// A replica that the primary and storage outvote reloads by itself, after a growing delay if that recurs. A node that
// cannot apply an entry waits for a repair. A primary is quarantined only at an operator's request.
//
// A repair is a request in etcd (etcdfence.Repair), which one node claims and completes without its sender. That node
// saves the losing version, and then publishes the other as a snapshot, after which no node reads the earlier log.
// The log is never rewritten, so a repair needs no format level. Last, the node raises the record's generation, and
// nodes with the losing version reload. If it exits before that, they stay halted or fail the next verification, and
// the repair can be repeated.
package repair

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	considerEvery = time.Second
	// pollEvery is how often a wait checks a condition in memory.
	pollEvery = 50 * time.Millisecond
	retryMost = time.Minute
)

// Env is what a Repairer needs of its node.
type Env struct {
	NodeID  string
	Key     string // etcdfence.NodeInfo.Key
	Number  int    // of the shard
	Command string // that resolves a difference
	Shard   *etcdfence.Shard
	Logger  *slog.Logger
	// Storage opens the shard's snapshots. may is asked before one is published, and may be nil.
	Storage func(ctx context.Context, may func(context.Context) error) (snapshot.Repair, error)

	// These must not wait.
	Role     func() engine.Role
	DataID   func() uint64
	Standby  func() bool
	Peers    func() []etcdfence.NodeInfo
	Changed  func() // the result of Describe has changed
	StepDown func() // begins a planned failover, if the node leads

	// Withdraw stops serving the data, and returns its position. Drop then frees it.
	Withdraw func() wal.Position
	Drop     func()
	// Dump writes the data, provided that the node has a role.
	Dump func(context.Context, engine.Role, io.Writer) (snapshot.Shard, error)
}

// Repairer is one node's part. Run has a goroutine of its own, any goroutine may call Describe and
// Irreplaceable, and the node's roles call the other methods.
type Repairer struct {
	env  Env
	wake chan struct{}

	mu         sync.Mutex
	record     etcdfence.Repair
	verdict    *verdict.Verdict
	loaded     uint64
	interrupt  func() // nil: the node is not following the log
	cause      cause
	secured    bool   // the quarantined data is saved, or need not be
	saved      string // URL
	savedData  uint64 // the DataID of what was saved
	doubt      doubt
	recurrence recurrence
	failure    string // of the step that the quarantine is retrying
	reverify   bool   // a verification is to be requested once the node serves
}

// New does no I/O.
func New(env Env) *Repairer { return &Repairer{env: env, wake: make(chan struct{}, 1)} }

// Run follows the shard's verdicts and executes requests, until ctx ends.
func (r *Repairer) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return r.env.Shard.WatchRepair(ctx, func(record etcdfence.Repair) { r.update(func() { r.record = record }) })
	})
	g.Go(func() error {
		return verdict.Watch(ctx, r.env.Shard, func(record verdict.Record) { r.update(func() { r.verdict = record.Last }) })
	})
	g.Go(func() error { return r.serve(ctx) })
	return g.Wait()
}

// update changes the state under the lock, and acts on the result.
func (r *Repairer) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.describe()
	change()
	r.doubt.observe(r.facts())
	switch f := r.facts(); {
	case r.cause != cause{}, f.quarantine() != cause{}:
		if r.interrupt != nil {
			r.interrupt()
		}
	case f.role != engine.Loading:
		r.loaded = max(r.loaded, r.record.Generation)
	}
	if r.describe() != before {
		r.env.Changed()
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// facts needs the lock.
func (r *Repairer) facts() facts {
	return facts{
		record: r.record, verdict: r.verdict, loaded: r.loaded,
		id: r.env.NodeID, data: r.env.DataID(), role: r.env.Role(), standby: r.env.Standby(), peers: r.env.Peers(),
	}
}

// Describe returns the node's state for its registration.
func (r *Repairer) Describe() etcdfence.NodeRepair { return locked(r, r.describe) }

func (r *Repairer) describe() etcdfence.NodeRepair {
	return etcdfence.NodeRepair{
		Supported: true, Generation: r.loaded, Quarantine: r.cause.text, Halted: r.cause.halt,
		Disputed: r.facts().disputed(), Error: r.failure, Saved: r.saved,
		Recurrences: r.recurrence.count(time.Now()), ReloadAt: r.recurrence.reloadAt,
	}
}

func locked[T any](r *Repairer, read func() T) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	return read()
}

// await waits for a condition, which it checks under the lock.
func (r *Repairer) await(ctx context.Context, condition func() bool) error {
	for !locked(r, condition) {
		if backoff.Sleep(ctx, pollEvery) != nil {
			return ctx.Err()
		}
	}
	return nil
}

// memory reads the node's data in a role.
func (r *Repairer) memory(role engine.Role) func(context.Context, io.Writer) (snapshot.Shard, error) {
	return func(ctx context.Context, w io.Writer) (snapshot.Shard, error) { return r.env.Dump(ctx, role, w) }
}
