package search

import (
	"context"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// scan is the progress of indexing the keys that existed before an index. Keys that change meanwhile
// are indexed like any others.
type scan struct {
	bySlot bool // a scan by slots also meets the keys of hidden slots
	slot   int
	cursor uint64
	seen   int
}

// next visits a few keys, and reports whether there are more.
func (sc *scan) next(db *keyspace.DB, visit func(key []byte, ref keyspace.Ref)) bool {
	const count = 4
	if !sc.bySlot {
		sc.cursor = db.Scan(sc.cursor, count, visit)
		return sc.cursor != 0
	}
	if sc.cursor = db.ScanSlot(sc.slot, sc.cursor, count, visit); sc.cursor == 0 {
		sc.slot++
	}
	return sc.slot < slot.Count && db.Stored().Len() > 0
}

// build does one step of an index's scan, if it has one.
func (s *Set) build(d *derived) {
	if d.scan == nil {
		return
	}
	if bySlot := s.ks.Ownership() != nil; bySlot != d.scan.bySlot {
		*d.scan = scan{bySlot: bySlot}
	}
	const keyWork, fieldWork, byteWork = 8, 80, 4
	work, definition := 0, d.index.Schema()
	visit := func(key []byte, ref keyspace.Ref) {
		d.scan.seen++
		if work += keyWork + len(definition.Prefixes); ref.Type() != keyspace.TypeString && definition.Covers(key) && !d.index.Has(key) {
			name := string(key)
			s.save(name) // a rollback reverts Ref.Keep
			ref, _ = s.ks.DB(0).Lookup(key)
			work += fieldWork*len(definition.Fields) + byteWork*d.index.Update(name, ref)
		}
	}
	before := s.ks.DB(0).MemoryUsed()
	for ; work <= index.WorkSlice && d.scan != nil; work++ {
		if !d.scan.next(s.ks.DB(0), visit) {
			d.scan = nil
		}
	}
	d.growth += s.ks.DB(0).MemoryUsed() - before
	s.account(d)
	s.enforceLimit()
}

// progress is the part of the existing keys that are indexed, from 0 to 1.
func (s *Set) progress(d *derived) float64 {
	const almost = 0.99
	switch {
	case !d.active():
		return 0
	case d.scan == nil && d.definition.Build.Accepted():
		return 1
	case d.scan == nil:
		return almost
	}
	return min(almost, float64(d.scan.seen)/float64(max(s.ks.DB(0).Stored().Len(), 1)))
}

// Begin does the first steps of building a new index, which complete it if there are few keys.
func (s *Set) Begin(name string) {
	const steps = 4
	d, err := s.find(name)
	for i := 0; i < steps && err == nil; i++ {
		s.build(d)
	}
}

// Background returns a runner for work that takes the engine's lock in steps. All such runners wait
// for it in one line, so that other clients wait for at most one of their steps. The lock is not needed.
func (s *Set) Background(ctx context.Context, lock sync.Locker) *index.Runner {
	return index.Background(ctx, queuedLock{&s.line, lock})
}

type queuedLock struct{ line, lock sync.Locker }

func (q queuedLock) Lock() {
	q.line.Lock()
	q.lock.Lock()
}

func (q queuedLock) Unlock() {
	q.lock.Unlock()
	q.line.Unlock()
}

// Run builds indexes and their graphs, and expires cursors, until ctx ends. lock is the engine's.
// Searches do the remaining work of a scan themselves, but only Run ends their wait for a pending index.
func (s *Set) Run(ctx context.Context, lock sync.Locker) {
	var graphs sync.WaitGroup
	defer graphs.Wait()
	r := s.Background(ctx, lock)
	defer r.Close()
	const expireEvery = 10 * time.Second
	tick := time.NewTicker(expireEvery)
	defer tick.Stop()
	for more := false; r.Locked(func() int {
		more = s.step(ctx, &graphs)
		if s.decide() && !more {
			more = true
			r.Idle()
		}
		return index.WorkSlice + 1
	}); {
		for idle := !more; idle; {
			r.Close()
			select {
			case <-s.wake:
				idle = false
			case now := <-tick.C:
				s.Cursors.Expire(now)
				idle = !s.Building() // graphs do not report their progress
			case <-ctx.Done():
				return
			}
		}
	}
}

// step starts the graphs of new indexes and does one step of one scan. It reports whether there may be more to do.
func (s *Set) step(ctx context.Context, graphs *sync.WaitGroup) (more bool) {
	s.ks.Reclaim() // no unit is running
	s.Update()
	for _, d := range s.indexes {
		if d.active() && d.stop == nil {
			var own context.Context
			own, d.stop = context.WithCancel(ctx)
			for _, graph := range d.index.VectorIndexes() {
				graphs.Go(func() { graph.Run(own) })
			}
		}
		if d.scan != nil && !more {
			s.build(d)
			more = true
		}
	}
	if !more && s.Building() {
		s.building.Store(s.graphsLag())
	}
	return more || s.release()
}

// Building reports whether a new index has yet to cover the existing keys, or to put most of their vectors into its graphs.
func (s *Set) Building() bool { return s.building.Load() }

// graphsLag tolerates a small backlog, which continuous writes always leave.
func (s *Set) graphsLag() bool {
	const few, share = 1000, 20
	for _, d := range s.indexes {
		if d.active() {
			if stats := d.index.Stats(); stats.PendingVectors > max(few, stats.Docs/share) {
				return true
			}
		}
	}
	return false
}

// startRelease follows the end of an index, whose documents the keyspace may now store inline again.
func (s *Set) startRelease(d *derived) {
	if d.pending() {
		s.releasable += d.growth
	}
	s.releasing = &scan{bySlot: s.ks.Ownership() != nil}
	s.notify()
}

// release does one step of releasing the values that no index holds, and reports whether it had one to do.
func (s *Set) release() bool {
	if s.releasing == nil {
		return false
	}
	db := s.ks.DB(0)
	visit := func(key []byte, ref keyspace.Ref) {
		for _, d := range s.indexes {
			if d.index != nil && d.index.Has(key) {
				return
			}
		}
		db.Release(ref)
	}
	const steps = 64
	for i := 0; i < steps && s.releasing != nil; i++ {
		if !s.releasing.next(db, visit) {
			s.releasing, s.releasable = nil, 0
		}
	}
	return true
}
