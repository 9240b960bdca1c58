package restore

import (
	"context"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// A plan can depend on these limits, through earlyExpiries. So they must stay as earlier releases have them.
const (
	// maxNamed bounds the size of the changed keys' names, and so their number to 4 million. Beyond it, all selected keys
	// are compared.
	maxNamed = 256 << 20
	// perName is what a name counts beyond its length.
	perName = 64
)

// changedKeys is the selected keys that may differ between a restore point and a position. The others differ at most by
// an expiry whose time has come.
type changedKeys struct {
	sel   selection
	all   bool
	whole map[int]bool // databases in which any key may differ
	keys  keyTable
	named int          // the size of their names
	dbs   map[int]bool // that have any of them

	// The last flushes that have spared no slot.
	flushAll *snapshot.Flush
	flushDB  map[int]*snapshot.Flush // after flushAll

	redefined bool // index definitions or libraries may differ too
}

func (c *changedKeys) empty() bool { return !c.all && len(c.dbs) == 0 }

func (c *changedKeys) has(db int, name []byte) bool {
	if c.all || c.whole[db] {
		return c.sel.hasDB(db) && c.sel.hasName(name)
	}
	return c.keys.has(db, name)
}

// lastFlush returns the last flush that has deleted all of the keys, or nil.
func (c *changedKeys) lastFlush() *snapshot.Flush {
	for db, flush := range c.flushDB {
		if !c.all && len(c.dbs) == 1 && c.dbs[db] {
			return flush
		}
	}
	return c.flushAll
}

// add adds a selected key, and reports whether it is new.
func (c *changedKeys) add(key logslice.Key) bool {
	if c.all || c.whole[key.DB] || !c.keys.set(key.DB, key.Name, true) {
		return false
	}
	c.named += perName + len(key.Name)
	c.dbs[key.DB] = true
	return true
}

// addWhole follows the keys of an effect. It adds the databases that the effect has flushed or swapped.
func (c *changedKeys) addWhole(change *logslice.Change) {
	for _, db := range change.Whole {
		if c.sel.hasDB(db) {
			c.whole[db], c.dbs[db] = true, true
		}
	}
	if change.All || c.named > maxNamed {
		c.all, c.keys, c.named = true, keyTable{}, 0
	}
}

func (c *changedKeys) noteFlush(change *logslice.Change, seq uint64, effect int) {
	flush := &snapshot.Flush{Seq: seq, Effect: effect, All: change.All}
	if !change.All {
		c.flushDB[change.Whole[0]] = flush
		return
	}
	c.flushAll = flush
	clear(c.flushDB)
}

// findChanged returns the selected keys that were written between a restore point and a position, or may have expired early.
func (l shardLog) findChanged(ctx context.Context, sel selection, then *snapshot.CutShard, position uint64, early *earlyExpiries, progress Progress) (*changedKeys, error) {
	from, err := l.Log.Position(ctx, then.Seq)
	if err != nil {
		return nil, l.ExplainGap(ctx, then.Seq, err)
	}
	changed := &changedKeys{sel: sel, whole: map[int]bool{}, dbs: map[int]bool{}, flushDB: map[int]*snapshot.Flush{}}
	spares := !then.Ownership.Kept().Empty() // a flush would spare the slots of a move
	var c logslice.Change
	end, err := l.Log.Read(ctx, from, position, func(e *wal.Entry, _ logread.Place) error {
		progress("finding the changed keys", int64(e.Seq-then.Seq), int64(position-then.Seq))
		index := -1
		return logslice.Effects(e, func(unit int, f wal.Effect) error {
			index++
			if f.Expired && e.Time <= early.planned || includes(then.CutPoint, e.Seq, unit) {
				return nil
			}
			if st := command.LoggedOwnership(f.Args); st != nil {
				spares = !st.Kept().Empty()
			}
			changed.redefined = changed.redefined || changesDefinitions(f)
			if err := c.Parse(f); err != nil {
				return err
			}

			if !f.Expired {
				early.written(&c)
			}
			for _, w := range c.Writes {
				if !sel.hasDB(w.DB) || !sel.hasName(w.Name) {
					continue
				}
				added := changed.add(w.Key)
				if f.Expired {
					early.expired(e, w.Key, added)
				}
			}
			changed.addWhole(&c)
			if c.Flushes(nil) && !spares {
				changed.noteFlush(&c, e.Seq, index)
			}
			return nil
		})
	})
	if err == nil && end.Seq != position {
		err = &logread.OffLogError{Position: wal.Position{Seq: position}, Tail: end.Seq}
	}
	return changed, l.ExplainGap(ctx, then.Seq, err)
}
