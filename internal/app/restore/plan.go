package restore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Plan is the steps of a restore, with the values that they write. It is for one goroutine.
type Plan struct {
	Summary Summary

	restorer *Restorer
	then     []snapshot.CutShard // the restore point
	parts    []*part             // of the shards that have steps, in order

	definitions definitionChanges
}

// Close releases the plan's memory.
func (p *Plan) Close() {
	for _, pt := range p.parts {
		pt.release()
	}
	p.parts = nil
}

// verdict is what a plan makes of a key.
type verdict uint8

const (
	same verdict = iota
	create
	overwrite
	remove
	leaveChanged
	leaveAdded
	leaveExpired
)

// step is a key that the plan changes.
type step struct {
	key     []byte
	db      int32
	origin  uint16  // index of the keyspace with its value
	action  verdict // create, overwrite or remove
	written bool    // after the plan's position
}

// compareSteps puts deletions first, because they free memory.
func compareSteps(a, b step) int {
	if (a.action == remove) != (b.action == remove) {
		return cmp.Compare(b.action, a.action)
	}
	return cmp.Or(cmp.Compare(a.db, b.db), bytes.Compare(a.key, b.key))
}

// facts are what is known about a key.
type facts struct {
	existed bool // at the restore point
	expired bool // and that state of it has expired since
	exists  bool // at the plan's position
	equal   bool // to its state then, if it has both
	early   bool // only an early expiry has changed it since
}

func decide(mode Mode, f facts) verdict {
	switch {
	case !f.existed && !f.exists:
		return same
	case !f.existed && mode == Exact:
		return remove
	case !f.existed:
		return leaveAdded
	case f.expired:
		return leaveExpired
	case !f.exists:
		return create
	case f.equal:
		return same
	case mode == Overwrite, mode == Exact, f.early: // the last only adds fields to a hash, so it loses no write
		return overwrite
	}
	return leaveChanged
}

// maxHeld bounds the memory of the parts that a plan holds while it computes another one. The rest are computed again
// when they are applied.
const maxHeld = 256 << 20

// build computes the plan of a basis.
func (r *Restorer) build(ctx context.Context, b Basis, c cuts, progress Progress) (*Plan, error) {
	b.Shards = slices.Clone(b.Shards)
	p := &Plan{Summary: Summary{Basis: b}, restorer: r, then: c.then}
	sum, held := sha256.New(), int64(0)
	var head []byte
	for i := range c.now {
		pt := &part{now: &c.now[i]}
		if err := p.compute(ctx, pt, &p.Summary, p.about(pt, progress)); err != nil {
			p.Close()
			return nil, err
		}
		if err := p.compareDefinitions(ctx, pt, p.about(pt, progress)); err != nil {
			pt.release()
			p.Close()
			return nil, err
		}
		for _, st := range pt.steps {
			pt.slots.Add(slot.Of(st.key))
			p.Summary.keys(st.action).add(int(st.db), st.key)
			head = binary.AppendUvarint(binary.AppendUvarint(append(head[:0], byte(st.action)), uint64(st.db)), uint64(len(st.key)))
			sum.Write(head)
			sum.Write(st.key)
		}
		if b.Sharded() {
			b.Shards[i].Steps = pt.count
		}
		if pt.count == 0 {
			pt.release()
			continue
		}
		p.parts = append(p.parts, pt)
		if held += pt.size(); held > r.maxHeld && len(c.now) > 1 {
			pt.release()
		}
	}
	p.definitions.summarize(&p.Summary)
	p.Summary.Basis.Checksum = hex.EncodeToString(sum.Sum(nil)[:16])
	return p, nil
}

// about names a part's shard in the progress, if the cluster is sharded.
func (p *Plan) about(pt *part, progress Progress) Progress {
	if !p.Summary.Basis.Sharded() {
		return progress
	}
	prefix := fmt.Sprintf("shard %d: ", pt.now.Shard)
	return func(doing string, done, total int64) { progress(prefix+doing, done, total) }
}

// keys returns the count of a verdict other than same.
func (s *Summary) keys(v verdict) *Keys {
	return [...]*Keys{create: &s.Create, overwrite: &s.Overwrite, remove: &s.Delete, leaveChanged: &s.Changed, leaveAdded: &s.Added, leaveExpired: &s.Expired}[v]
}

type keyName struct {
	db   int
	name string
}

// keyOutline is what a plan needs of a key's present state.
type keyOutline struct {
	digest keyspace.Digest
	bytes  int64
}

func expired(ref keyspace.Ref, now int64) bool {
	until := ref.LivesUntil()
	return until != keyspace.NoExpire && until < now
}

// eachKey calls fn for the keys of ks that are in a set. fn may change values, but no keys.
func eachKey(ctx context.Context, ks *keyspace.Keyspace, in *logslice.Set, progress Progress, fn func(db *keyspace.DB, ref keyspace.Ref)) error {
	seen, total := int64(0), int64(ks.Len())
	for n := 0; n < ks.NumDBs() && ctx.Err() == nil; n++ {
		ks.DB(n).Each(func(name []byte, ref keyspace.Ref) bool {
			if in.Has(n, name) {
				fn(ks.DB(n), ref)
			}
			if seen++; seen%4096 != 0 {
				return true
			}
			progress("comparing keys", seen, total)
			return ctx.Err() == nil
		})
	}
	return context.Cause(ctx)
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

// outline describes the keys of a set that have not expired.
func outline(ctx context.Context, ks *keyspace.Keyspace, in *logslice.Set, now int64, progress Progress) (map[keyName]keyOutline, error) {
	keys := map[keyName]keyOutline{}
	err := eachKey(ctx, ks, in, progress, func(db *keyspace.DB, ref keyspace.Ref) {
		if !expired(ref, now) {
			dropExpiredFields(ref, now)
			digest, _ := db.KeyDigest(ref.Key())
			keys[keyName{db.Index(), string(ref.Key())}] = keyOutline{digest, ref.MemoryUsed()}
		}
	})
	return keys, err
}

// compare adds the steps for a set of keys, which ks has as of the restore point. The part takes over ks. It empties present.
func (p *part) compare(ctx context.Context, ks *keyspace.Keyspace, in *logslice.Set, present map[keyName]keyOutline, early *earlyExpiries, s *Summary, progress Progress) error {
	p.then = append(p.then, ks)
	mode, then, now := s.Basis.Request.Mode, s.Basis.Time.UnixMilli(), s.Basis.Planned.UnixMilli()
	note := func(db int, key []byte, v verdict, growth int64) {
		switch v {
		case create, overwrite, remove:
			p.steps = append(p.steps, step{key: key, db: int32(db), origin: uint16(len(p.then) - 1), action: v})
			s.Bytes += growth
		case leaveChanged, leaveAdded, leaveExpired:
			s.keys(v).add(db, key)
		}
	}
	err := eachKey(ctx, ks, in, progress, func(db *keyspace.DB, ref keyspace.Ref) {
		if expired(ref, min(then, now)) { // a clock that was ahead may have dated the restore point
			return
		}
		name := keyName{db.Index(), string(ref.Key())}
		is, exists := present[name]
		delete(present, name)
		f := facts{existed: true, expired: expired(ref, now), exists: exists, early: early.only(name)}
		if !f.expired {
			dropExpiredFields(ref, now)
		}
		if exists && !f.expired {
			digest, _ := db.KeyDigest(ref.Key())
			f.equal = digest == is.digest
		}
		v := decide(mode, f)
		early.count(s, name, v)
		note(name.db, ref.Key(), v, ref.MemoryUsed()-is.bytes)
	})
	if err != nil {
		return err
	}
	for name, is := range present {
		note(name.db, []byte(name.name), decide(mode, facts{exists: true}), -is.bytes)
		delete(present, name)
	}
	return nil
}
