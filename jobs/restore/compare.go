package restore

import (
	"bytes"
	"context"
	"encoding/binary"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot"
)

// keyState is what a plan needs of a key at one point of the log.
type keyState struct {
	age      age
	memory   int64
	expireAt int64           // Unix milliseconds; 0: never
	digest   keyspace.Digest // zero where nothing is compared with it
	dump     []byte          // of a past state that may be written
}

// age says which state of a key a keyState is.
type age byte

const (
	absent  age = iota // none: the key is missing or had expired
	present            // at the plan's position
	past               // at the restore point
	lapsed             // at the restore point, and it has expired since
)

const keyStateSize = 1 + 8 + 8 + len(keyspace.Digest{})

// appendTo encodes all but the dump, which follows.
func (s keyState) appendTo(dst []byte) []byte {
	dst = append(dst, byte(s.age))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(s.memory))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(s.expireAt))
	return append(dst, s.digest[:]...)
}

func decodeKeyState(b []byte) keyState {
	return keyState{
		age: age(b[0]), memory: int64(binary.LittleEndian.Uint64(b[1:])), expireAt: int64(binary.LittleEndian.Uint64(b[9:])),
		digest: keyspace.Digest(b[17:keyStateSize]), dump: b[keyStateSize:],
	}
}

// comparison finds the steps of a part. It lists both states of the keys that may differ, on disk. Sorting that list
// brings the states of each key together, and the steps into their order.
type comparison struct {
	plan       *Plan
	progress   Progress
	withValues bool
	states     *snapshot.KeyList

	// existing has the keys that exist at the plan's position, unless there are too many. No others need a digest, which
	// saves much of the work after a flush.
	existing *keyTable
	digester keyspace.Digester

	early *earlyExpiries
	// earlyFrom is the restore point of the slots that have not moved. Only their early expiries are known.
	earlyFrom Point
}

func (p *Plan) newComparison(ctx context.Context, withValues bool, progress Progress) *comparison {
	return &comparison{
		plan: p, progress: progress, withValues: withValues, states: p.space.NewKeyList(ctx, p.restorer.budget),
		existing: new(keyTable), early: newEarlyExpiries(p.Summary.Basis.Planned),
	}
}

func (c *comparison) close() { c.states.Close() }

// addOrigin lists the keys of an origin, and reports whether its definitions may differ from those of now.
func (c *comparison) addOrigin(ctx context.Context, now *snapshot.CutShard, o *origin) (redefined bool, err error) {
	b := &c.plan.Summary.Basis
	sel := newSelection(b.Request)
	if b.Sharded() {
		sel.slots = &o.slots
	}
	// For slots that have moved, the logs of the owners in between may be gone. Keys that have only moved compare as equal.
	changed := &changedKeys{sel: sel, all: true, redefined: true}
	if o.stayed {
		c.earlyFrom = o.then.CutPoint
		changed, err = c.plan.restorer.log(now.Shard).findChanged(ctx, sel, o.then, now.Seq, c.early, c.progress)
		if err != nil {
			return false, ofShard(b.Sharded(), now.Shard, err)
		}
	}
	if changed.empty() {
		return changed.redefined, nil
	}

	err = c.list(ctx, now, "present", snapshot.KeyQuery{Want: changed.has, Note: c.notePresent, Flush: changed.lastFlush()})
	if err != nil {
		return false, err
	}
	err = c.list(ctx, o.then, "earlier", snapshot.KeyQuery{Want: changed.has, Note: c.notePast})
	return changed.redefined, err
}

// list runs a query for a shard in a cut. which names the state in the progress.
func (c *comparison) list(ctx context.Context, at *snapshot.CutShard, which string, q snapshot.KeyQuery) error {
	q.Seq, q.Units = at.Seq, at.Units
	q.Progress = func(p snapshot.Progress) {
		switch p.Phase {
		case snapshot.PhaseBase:
			c.progress("scanning the snapshot for the "+which+" keys", p.Bytes, p.TotalBytes)
		case snapshot.PhaseReplay:
			c.progress("scanning the log for the "+which+" keys", int64(p.Entries), int64(p.TotalEntries))
		default:
			c.progress("rebuilding the "+which+" keys", int64(p.Entries), int64(p.TotalEntries))
		}
	}
	return c.plan.readPast(ctx, at, func(log shardLog) error {
		return c.states.Add(ctx, snapshot.Reader{Repo: log.Snapshots, Source: log.Source()}, q)
	})
}

func (c *comparison) notePresent(dst []byte, db int, ref keyspace.Ref) ([]byte, error) {
	now := c.plan.Summary.Basis.Planned.UnixMilli()
	if expired(ref, now) {
		return keyState{age: absent}.appendTo(dst), nil
	}
	if c.existing != nil {
		c.existing.set(db, ref.Key(), true)
		if c.existing.len > keysWithin(c.plan.restorer.budget) {
			c.existing = nil
		}
	}
	dropExpiredFields(ref, now)
	return keyState{age: present, memory: ref.MemoryUsed(), digest: c.digestOf(db, ref)}.appendTo(dst), nil
}

func (c *comparison) notePast(dst []byte, db int, ref keyspace.Ref) ([]byte, error) {
	b := &c.plan.Summary.Basis
	then, now := b.Time.UnixMilli(), b.Planned.UnixMilli()
	switch {
	case expired(ref, min(then, now)): // a clock that was ahead may have dated the restore point
		return keyState{age: absent}.appendTo(dst), nil
	case expired(ref, now):
		return keyState{age: lapsed}.appendTo(dst), nil
	}

	dropExpiredFields(ref, now)
	s := keyState{age: past, memory: ref.MemoryUsed(), expireAt: max(ref.ExpireAt(), 0)}
	if c.existing == nil || c.existing.has(db, ref.Key()) {
		s.digest = c.digestOf(db, ref)
	}
	dst = s.appendTo(dst)
	if !c.withValues {
		return dst, nil
	}
	return rdb.AppendDump(dst, ref, 0)
}

func (c *comparison) digestOf(db int, ref keyspace.Ref) keyspace.Digest {
	before := c.digester.Digest() // a sum over the keys so far
	c.digester.Add(db, ref)
	return c.digester.Digest().Minus(before)
}

// decideAll decides about each listed key, adds it to s, and calls take for the steps by database and name.
func (c *comparison) decideAll(ctx context.Context, s *Summary, take func(step) error) error {
	var seen int64
	total := int64(c.states.Len())
	c.progress("comparing keys", 0, total)

	// A present state comes right before the past state of the same key, and waits for it here.
	var is keyState
	var isDB int
	var isName []byte
	err := c.states.Drain(func(db int, name, note []byte) error {
		seen++
		if seen%4096 == 0 {
			c.progress("comparing keys", seen, total)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
		if is.age == present && (db != isDB || !bytes.Equal(name, isName)) {
			if err := c.decideKey(s, isDB, isName, keyState{}, is, take); err != nil {
				return err
			}
			is = keyState{}
		}

		state := decodeKeyState(note)
		if state.age == present {
			is, isDB, isName = state, db, append(isName[:0], name...)
			return nil
		}
		err := c.decideKey(s, db, name, state, is, take)
		is = keyState{}
		return err
	})
	if err == nil && is.age == present {
		err = c.decideKey(s, isDB, isName, keyState{}, is, take)
	}
	s.Notes = append(s.Notes, c.early.notes(c.earlyFrom, s.Basis.Sharded())...)
	return err
}

func (c *comparison) decideKey(s *Summary, db int, name []byte, was, is keyState, take func(step) error) error {
	v := decide(s.Basis.Request.Mode, facts{
		existed: was.age != absent, expired: was.age == lapsed, exists: is.age != absent,
		equal: was.digest == is.digest, early: c.early.only(db, name),
	})
	if v == same {
		return nil
	}
	s.keys(v).add(db, name)
	c.early.count(s, db, name, v)
	if v != create && v != overwrite && v != remove {
		return nil
	}
	s.Bytes += was.memory - is.memory
	return take(step{action: v, db: db, key: name, memory: was.memory, expireAt: was.expireAt, dump: was.dump})
}

func expired(ref keyspace.Ref, now int64) bool {
	until := ref.LivesUntil()
	return until != keyspace.NoExpire && until < now
}

// dropExpiredFields deletes the expired fields of a hash that has others.
func dropExpiredFields(ref keyspace.Ref, now int64) {
	var due [][]byte
	if view := ref.Hash().At(now); view.Hides() {
		view.EachDue(func(field []byte) bool {
			due = append(due, bytes.Clone(field))
			return true
		})
	}
	for _, field := range due {
		ref.Hash().Del(field)
	}
}
