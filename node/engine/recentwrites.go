package engine

import (
	"hash/maphash"
	"slices"

	"github.com/redoubtdb/redoubt/internal/broken"
)

const (
	// maxRecentWrites is how many changes of keys a node remembers, in 3 MiB.
	maxRecentWrites = 1 << 17
	// maxRecentEpochs is how many failovers they may span.
	maxRecentEpochs = 16
)

// LogPoint identifies an entry. A log that has lost it has its Seq in another epoch.
type LogPoint struct {
	Epoch int64  `json:"epoch"`
	Seq   uint64 `json:"seq"`
}

// UnitPoint identifies a unit by its entry, and its number in that entry from 1.
type UnitPoint struct {
	LogPoint
	Unit int `json:"unit"`
}

// recentWrites remembers which keys the latest entries have changed, whether the node has executed or applied them. It
// keeps 64-bit hashes in the order of the log: in a table like lastWrite, a second of writes to other keys would fail
// many watches. The engine's lock guards it.
type recentWrites struct {
	seed    maphash.Seed
	version uint64 // changes whenever the data does

	pending []uint64      // of the unit under way; incomplete at maxRecentWrites
	ring    []recentWrite // grows to maxRecentWrites
	oldest  int           // in ring
	floor   uint64        // all changes in later entries are in ring
	epochs  []LogPoint    // the first known entry of each
	last    unitPlace     // of the latest unit
}

type unitPlace struct {
	seq  uint64
	unit int
}

type recentWrite struct {
	hash uint64
	unitPlace
}

// reset forgets everything up to and including an entry.
func (w *recentWrites) reset(at LogPoint) {
	*w = recentWrites{seed: maphash.MakeSeed(), version: w.version + 1, floor: at.Seq, epochs: []LogPoint{at}}
}

// opened notes the first entry of an epoch.
func (w *recentWrites) opened(at LogPoint) {
	if w.last.seq >= at.Seq {
		w.postpone(at.Seq)
	}
	if w.epochs = append(w.epochs, at); len(w.epochs) > maxRecentEpochs {
		w.epochs = slices.Delete(w.epochs, 0, 1)
		w.floor = max(w.floor, w.epochs[0].Seq)
	}
}

// postpone moves the changes from an entry on to the next one. They are kept writes, whose place an opening entry has taken.
func (w *recentWrites) postpone(from uint64) {
	for i := range w.ring {
		if w.ring[i].seq >= from {
			w.ring[i].seq++
		}
	}
	if w.floor >= from {
		w.floor++
	}
	w.last.seq++
}

// point returns the entry with a seq. Its epoch is unknownEpoch if that is too old.
func (w *recentWrites) point(seq uint64) LogPoint {
	for _, first := range slices.Backward(w.epochs) {
		if first.Seq <= seq {
			return LogPoint{first.Epoch, seq}
		}
	}
	return LogPoint{unknownEpoch, seq}
}

func (w *recentWrites) hashKey(db int, key []byte) uint64 {
	return maphash.Bytes(w.seed, key) + hashDB(db)
}

// hashDB stands for every key of a database.
func hashDB(db int) uint64 { return uint64(db) }

// begin starts a unit. Changes that were never logged have been rolled back.
func (w *recentWrites) begin() { w.pending = w.pending[:0] }

func (w *recentWrites) touch(hash uint64) {
	if n := len(w.pending); n == 0 || n < maxRecentWrites && w.pending[n-1] != hash {
		w.pending = append(w.pending, hash)
	}
}

// logged notes the entry that has the unit since begin.
func (w *recentWrites) logged(seq uint64) {
	if w.last.seq != seq {
		w.last = unitPlace{seq: seq}
	}
	w.last.unit++
	if w.version++; len(w.pending) == maxRecentWrites {
		w.floor, w.pending = seq, nil
	}
	for _, hash := range w.pending {
		if len(w.ring) < maxRecentWrites {
			w.ring = append(w.ring, recentWrite{hash, w.last})
			continue
		}
		w.floor = max(w.floor, w.ring[w.oldest].seq)
		w.ring[w.oldest], w.oldest = recentWrite{hash, w.last}, (w.oldest+1)%maxRecentWrites
	}
}

// latest returns the last unit that was logged.
func (w *recentWrites) latest() UnitPoint { return UnitPoint{w.point(w.last.seq), w.last.unit} }

// upTo reports whether the primary that executed a unit had made a change by then. That unit may never have been
// committed, and a later epoch then reuses its place.
func (w *recentWrites) upTo(change unitPlace, p UnitPoint) bool {
	return (change.seq < p.Seq || change.seq == p.Seq && change.unit <= p.Unit) && w.point(change.seq).Epoch == p.Epoch
}

// unchanged reports whether the log, which ends at seq tail, is known to have an entry, and no later change with one of
// the hashes, apart from those up to executed. It sorts the hashes.
func (w *recentWrites) unchanged(hashes []uint64, since LogPoint, executed UnitPoint, tail uint64) bool {
	if (since.Seq < w.floor || since.Seq > tail || w.point(since.Seq) != since) && !broken.Is(broken.WatchGapIgnored) {
		return false
	}
	slices.Sort(hashes)
	for _, part := range [][]recentWrite{w.ring[:w.oldest], w.ring[w.oldest:]} {
		for i := len(part) - 1; i >= 0 && part[i].seq > since.Seq; i-- {
			_, found := slices.BinarySearch(hashes, part[i].hash)
			if found && !w.upTo(part[i].unitPlace, executed) && !broken.Is(broken.WatchedWriteIgnored) {
				return false
			}
		}
	}
	return true
}
