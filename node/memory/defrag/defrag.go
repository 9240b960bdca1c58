// Package defrag decides when a node defragments its data, and paces that work.
//
// Records move only under the engine's lock, between units, for about a millisecond at a time. A move is
// invisible to clients and is not logged, so primaries and replicas each decide for themselves.
//
// The arenas and Go's heap have the same settings, and share the time that those allow. The heap also needs garbage
// collections, which run without the lock: one to find the vacant slots, and one after each pass (package heapmove).
package defrag

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/arena"
)

// stepTime is how long a step holds the engine's lock for the arenas, and for the heap.
const stepTime = time.Millisecond

// Env is what a Defragmenter needs of its node. The functions are called with Lock held.
type Env struct {
	// Lock is the engine's. No unit is running while it is held, not even a slow script.
	Lock     sync.Locker
	Keyspace func() *keyspace.Keyspace
	// Frozen reports whether a client is reading all data, and so keeps references to records between units.
	Frozen   func() bool
	Settings *Settings
	// Heap includes Go's heap, and needs RunCollections. Set it for at most one node in a process.
	Heap bool
	// Forced makes each call of Work move every record. It is for tests.
	Forced bool
}

// Defragmenter defragments the data of one node. One goroutine calls Work, and any may call the other methods.
type Defragmenter struct {
	env     Env
	purging atomic.Bool
	sweep   keyspace.ArenaSweep
	gained  bool  // the sweep has moved or recovered something
	effort  int64 // of the sweep

	heap        heapState
	purgingHeap atomic.Bool
	collect     chan struct{}

	mu    sync.Mutex
	stats Stats
	last  time.Time // of the last step
}

// Stats describe the work of a Defragmenter.
type Stats struct {
	arena.Progress
	Recoverable int64 // bytes
	Effort      int64 // percentage of time; 0 while it is not running
	// The time for which it has been running, pauses included: since it last started, and in all.
	Current, Total time.Duration
}

// New returns a Defragmenter, which does nothing outside of Work.
func New(env Env) *Defragmenter { return &Defragmenter{env: env, collect: make(chan struct{}, 1)} }

// Purge makes Work recover nearly all that it can, even if defragmentation is disabled.
func (d *Defragmenter) Purge() {
	d.purging.Store(true)
	d.purgingHeap.Store(true)
}

// Work alternates steps and pauses for about the given time. It returns at once if there is too little to gain.
func (d *Defragmenter) Work(ctx context.Context, period time.Duration) {
	for began := time.Now(); time.Since(began) < period; {
		pause := d.step()
		if pause == 0 {
			return
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// pauseAfter returns the pause with which some work takes a percentage of the time.
func pauseAfter(work time.Duration, effort int64) time.Duration {
	return work * time.Duration(100-effort) / time.Duration(effort)
}

// step does the work of one hold of the lock, and returns the pause before the next one, or 0 if none is due.
func (d *Defragmenter) step() (pause time.Duration) {
	d.env.Lock.Lock()
	defer d.env.Lock.Unlock()
	ks := d.env.Keyspace()
	ks.Reclaim()
	var p arena.Progress
	var effort int64
	recoverable := ks.Recoverable()
	switch {
	case d.env.Frozen():
	case d.env.Forced:
		p = ks.MoveAllRecords()
	default:
		settings := *d.env.Settings
		if d.purging.Load() {
			settings = settings.purging()
		}
		var work time.Duration
		if d.effort = settings.effort(recoverable, ks.ArenaStats().Allocated, d.effort); d.effort > 0 && d.compact(ks, &p) {
			work += stepTime
		} else {
			d.effort = 0
			d.purging.Store(false)
		}
		if d.env.Heap && d.stepHeap(ks, &p) && d.heap.effort > 0 {
			work += stepTime
		}
		if effort = max(d.effort, d.heap.effort); work > 0 {
			pause = pauseAfter(work, effort)
		}
	}
	d.record(p, recoverable+d.heap.recoverable, effort)
	return pause
}

// compact continues the sweep for stepTime. It returns false after a whole sweep that gained nothing.
func (d *Defragmenter) compact(ks *keyspace.Keyspace, p *arena.Progress) bool {
	more := true
	for began := time.Now(); more && time.Since(began) < stepTime; {
		more = d.sweep.Step(ks, p)
	}
	gained := d.gained || p.Moved+p.Recovered > 0
	d.gained = more && gained
	return more || gained
}

// record adds a step to the statistics.
func (d *Defragmenter) record(p arena.Progress, recoverable, effort int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s, now := &d.stats, time.Now()
	s.Moved += p.Moved
	s.Refused += p.Refused
	s.Recovered += p.Recovered
	if s.Effort > 0 {
		s.Current += now.Sub(d.last)
		s.Total += now.Sub(d.last)
	}
	if effort == 0 {
		s.Current = 0
	}
	s.Recoverable, s.Effort, d.last = recoverable, effort, now
}

// Stats returns the statistics as of the last step.
func (d *Defragmenter) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stats
}

// ResetStats clears the counters that INFO shows.
func (d *Defragmenter) ResetStats() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stats.Moved, d.stats.Refused, d.stats.Total = 0, 0, 0
}
