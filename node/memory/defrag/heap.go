package defrag

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
)

// heapWork is the work between two looks at the clock.
const heapWork = 256

// heapState is the progress of defragmenting Go's heap. The engine's lock guards it.
type heapState struct {
	waste       heapWaste
	recoverable int64
	effort      int64 // 0: it is not running
	purging     bool

	phase  heapPhase
	mover  *heapmove.Mover
	vacant int64 // at the start of the pass

	// The last collection. Its duration counts toward the effort.
	collectedAt time.Time
	collectedIn time.Duration
}

// A round of defragmentation is a collection, and then passes, each followed by a collection, while enough is left to gain.
type heapPhase uint8

const (
	heapIdle heapPhase = iota
	heapCollecting
	heapCollected
	heapMoving
)

// stepHeap advances the defragmentation of Go's heap, and reports whether that took a step's time.
func (d *Defragmenter) stepHeap(ks *keyspace.Keyspace, p *arena.Progress) (worked bool) {
	h, settings, reading := &d.heap, *d.env.Settings, readHeap()
	if h.phase == heapIdle && d.purgingHeap.Swap(false) {
		h.purging, h.waste.immovable = true, 0
	}
	if h.purging {
		settings, reading.headroom = settings.purging(), 0
	}
	h.recoverable = h.waste.observe(reading, ks.HeapUsed(), time.Now())
	used := ks.ArenaStats().Allocated + reading.objects // unlike MemoryUsed, it includes data that is being loaded
	effort := settings.effort(h.recoverable, used, h.effort)
	switch {
	case h.phase == heapCollecting:
	case h.phase == heapMoving && settings.Enabled:
		h.effort = min(max(h.effort, effort), settings.CycleMax)
		return d.move(ks, p)
	case effort == 0:
		h.stop()
	case h.phase == heapCollected:
		h.phase, h.effort, h.vacant, h.mover = heapMoving, effort, reading.vacant, heapmove.New(leastGain(reading.vacant))
		return d.move(ks, p)
	case time.Since(h.collectedAt) >= pauseAfter(h.collectedIn, effort):
		h.effort = effort
		d.startCollection(ks)
	}
	return false
}

func (h *heapState) stop() { h.phase, h.effort, h.purging, h.mover = heapIdle, 0, false, nil }

// move continues the pass for stepTime, and reports whether the keyspace allowed that.
func (d *Defragmenter) move(ks *keyspace.Keyspace, p *arena.Progress) (ran bool) {
	h := &d.heap
	before := h.mover.Moved()
	ran, more := true, true
	for began := time.Now(); ran && more && time.Since(began) < stepTime; {
		ran, more = ks.DefragmentHeap(h.mover, heapWork)
	}
	if p.Moved += h.mover.Moved() - before; more {
		return ran
	}
	p.Recovered += h.mover.Emptied()
	if h.waste.passed(h.vacant, h.mover.Emptied(), time.Now()) {
		d.startCollection(ks)
	} else {
		h.stop()
	}
	return true
}

func (d *Defragmenter) startCollection(ks *keyspace.Keyspace) {
	d.heap.phase, d.heap.mover = heapCollecting, nil
	d.heap.waste.peakData, d.heap.waste.floating = ks.HeapUsed(), 0
	d.collect <- struct{}{} // it has room, because only RunCollections ends this phase
}

// RunCollections runs the garbage collections that Work asks for, until ctx ends. They take too long for Work to wait.
func (d *Defragmenter) RunCollections(ctx context.Context) {
	for {
		select {
		case <-d.collect:
		case <-ctx.Done():
			return
		}
		began := time.Now()
		memlimit.Release()
		took := time.Since(began)
		d.env.Lock.Lock()
		d.heap.phase, d.heap.collectedAt, d.heap.collectedIn = heapCollected, time.Now(), took
		d.env.Lock.Unlock()
	}
}
