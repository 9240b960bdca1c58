package restore

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// earlyExpiries finds the keys and hash fields that a primary deleted as expired while its clock was ahead. An expiry
// time precedes the entry that logs the deletion. So if that time has not come yet, the entry is dated after the plan,
// and the many ordinary expiries need no memory.
type earlyExpiries struct {
	planned int64 // Unix milliseconds

	// keys has the candidates. A value says that no client has written the key since the restore point.
	keys    keyTable
	size    int          // of their names, see maxNamed
	flushed map[int]bool // databases, including swapped ones
	all     bool         // all databases were flushed

	firstSeq uint64 // of the first entry with a candidate
	firstAt  int64  // its time
	found    bool   // the plan restores a candidate
}

func newEarlyExpiries(planned time.Time) *earlyExpiries {
	return &earlyExpiries{planned: planned.UnixMilli(), flushed: map[int]bool{}}
}

// expired notes that an entry dated after the plan has expired a key or some of its fields.
func (x *earlyExpiries) expired(e *wal.Entry, key logslice.Key, unwritten bool) {
	if x.firstSeq == 0 {
		x.firstSeq, x.firstAt = e.Seq, e.Time
	}
	if _, known := x.keys.get(key.DB, key.Name); !known && x.size < maxNamed { // further keys are restored like any deleted one
		x.keys.set(key.DB, key.Name, unwritten)
		x.size += perName + len(key.Name)
	}
}

// written notes a change that is not an expiry.
func (x *earlyExpiries) written(c *logslice.Change) {
	x.all = x.all || c.All
	for _, db := range c.Whole {
		x.flushed[db] = true
	}
	for _, w := range c.Writes {
		if unwritten, _ := x.keys.get(w.DB, w.Name); unwritten {
			x.keys.set(w.DB, w.Name, false)
		}
	}
}

// only reports whether nothing but expiry has changed a candidate.
func (x *earlyExpiries) only(db int, name []byte) bool {
	unwritten, _ := x.keys.get(db, name)
	return unwritten && !x.all && !x.flushed[db]
}

// count adds a key to the summary if its verdict undoes an early expiry.
func (x *earlyExpiries) count(s *Summary, db int, name []byte, v verdict) {
	if _, candidate := x.keys.get(db, name); candidate && (v == create || v == overwrite) {
		x.found = true
		s.ExpiredEarly.add(db, name)
	}
}

// notes names the latest restore point that has all the keys, unless it is the chosen one.
func (x *earlyExpiries) notes(chosen Point, sharded bool) []string {
	if !x.found || x.firstSeq <= chosen.Seq+1 {
		return nil
	}
	best := fmt.Sprint(x.firstSeq - 1)
	if sharded {
		best = Points{{Shard: chosen.Shard, Seq: x.firstSeq - 1}}.String()
	}
	return []string{fmt.Sprintf("keys began to expire early when the primary's clock showed %s. For their last values, use --at-seq %s.",
		moment.Format(time.UnixMilli(x.firstAt).UTC()), best)}
}
