package merge

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// deferredTable is a deferredValue for a hash, set or sorted set. Its changes are effects on one member each, which are
// divided by the member's hash, and removals of ranges, which are global.
//
// The key must be deleted exactly when the last member is. So a sample stays in memory: the members whose hash is at most
// cut, as a sorted set. While that has a member, so has the value. Only when it is empty is the log replayed, and by then
// most members have been removed, which pays for the replay.
//
// The sample cannot follow a removal by rank. After one, the log is also replayed when enough members have been removed by
// name or rank to empty the value. Only a mix with removals by score can escape both checks, so the replay confirms them.
type deferredTable struct {
	d      *deferrer
	typ    keyspace.Type
	log    *effects
	sample []byte // its placeholder, and its key in deferrer.samples
	cut    uint64

	changed bool // the log does more than add each member once, so the next two are out of date
	members int
	expiry  int64 // keyspace.Piece.FirstExpiry
	assumed bool  // see assume

	byRank, byLex bool // the log has such a removal; never both
	least         int  // a lower bound of the members, if none were removed by score
	scans         int  // see mostScans
}

// A sample is halved when it has mostSampled members, or leastSampled ones that are large.
const mostSampled, leastSampled = 128, 8

// errWrongAssumption ends a pass before it has added anything to the result.
var errWrongAssumption = errors.New("a large value lacks a member that it was assumed to have")

var (
	wordSADD, wordSREM, wordZADD  = []byte("SADD"), []byte("SREM"), []byte("ZADD")
	wordHSET, wordHSETEX          = []byte("HSET"), []byte("HSETEX")
	wordPXAT, wordFIELDS, wordOne = []byte("PXAT"), []byte("FIELDS"), []byte("1")
)

func (d *deferrer) newTable(typ keyspace.Type) *deferredTable {
	t := &deferredTable{d: d, typ: typ, log: d.m.newEffects(), cut: math.MaxUint64}
	t.sample = d.register(t)
	return t
}

func (t *deferredTable) placeholder() []byte { return t.sample }
func (t *deferredTable) size() int64         { return t.log.Size() }

func (t *deferredTable) close() {
	t.log.Close()
	t.dropSample()
	t.assumed, t.byRank = false, false
}

func (t *deferredTable) dropSample() {
	t.d.samples.DB(0).Delete(t.sample)
	t.d.samples.Reclaim()
}

// put adds a new member to a settled value, with the change that creates it.
func (t *deferredTable) put(member []byte, score float64, args ...[]byte) error {
	t.members++
	t.least++
	t.sampleAdded(member, score)
	return t.d.write(t.log, hashOf(member), false, args...)
}

func (t *deferredTable) add(ref keyspace.Ref) (err error) {
	t.d.Tick()
	var digits [32]byte
	put := func(member []byte, score float64, args ...[]byte) bool {
		err = t.put(member, score, args...)
		return err == nil
	}
	switch o := ref.Object().(type) {
	case *keyspace.Set:
		o.Each(func(member []byte) bool { return put(member, 0, wordSADD, nil, member) })
	case *keyspace.ZSet:
		o.Each(func(member []byte, score float64) bool {
			return put(member, score, wordZADD, nil, resp.AppendDouble(digits[:0], score), member)
		})
	case *keyspace.Hash:
		o.EachWithExpiry(func(field, value []byte, at int64) bool {
			if at == keyspace.NoExpire {
				return put(field, 0, wordHSET, nil, field, value)
			}
			t.expiry = min(cmp.Or(t.expiry, at), at)
			return put(field, 0, wordHSETEX, nil, wordPXAT, strconv.AppendInt(digits[:0], at, 10), wordFIELDS, wordOne, field, value)
		})
	}
	return err
}

func (t *deferredTable) sampled() *keyspace.ZSet {
	z, _ := t.d.samples.DB(0).ZSetForWrite(t.sample) // no sample has another type
	return z
}

func (t *deferredTable) sampleAdded(member []byte, score float64) {
	if hashOf(member) > t.cut {
		return
	}
	z := t.sampled()
	if z.Set(member, score); z.Len() < mostSampled && (z.Len() < leastSampled || z.MemoryUsed() < int64(t.d.Piece)) {
		return
	}
	var all [][]byte
	z.Each(func(member []byte, _ float64) bool {
		all = append(all, bytes.Clone(member))
		return true
	})
	slices.SortFunc(all, func(a, b []byte) int { return cmp.Compare(hashOf(a), hashOf(b)) })
	t.cut = hashOf(all[len(all)/2])
	for _, member := range all {
		if hashOf(member) > t.cut {
			z.Del(member)
		}
	}
}

// memberEffect describes an effect that removes a range, or treats each of its members independently.
type memberEffect struct {
	typ           keyspace.Type
	width         int // arguments for each member; 0: it removes a range
	adds, removes bool
	// options, unless nil, accepts the arguments between the key and FIELDS.
	options func([][]byte) bool
}

var memberEffects = map[string]memberEffect{
	"sadd":             {typ: keyspace.TypeSet, width: 1, adds: true},
	"srem":             {typ: keyspace.TypeSet, width: 1, removes: true},
	"zadd":             {typ: keyspace.TypeZSet, width: 2, adds: true},
	"zrem":             {typ: keyspace.TypeZSet, width: 1, removes: true},
	"zremrangebyrank":  {typ: keyspace.TypeZSet, removes: true},
	"zremrangebyscore": {typ: keyspace.TypeZSet, removes: true},
	"zremrangebylex":   {typ: keyspace.TypeZSet, removes: true}, // is logged only if all scores are equal
	"hset":             {typ: keyspace.TypeHash, width: 2, adds: true},
	"hmset":            {typ: keyspace.TypeHash, width: 2, adds: true},
	"hdel":             {typ: keyspace.TypeHash, width: 1, removes: true},
	"hsetex":           {typ: keyspace.TypeHash, width: 2, adds: true, options: hasOnlyExpiry},
	"hpexpireat":       {typ: keyspace.TypeHash, width: 1, options: isOneTime},
	"hpersist":         {typ: keyspace.TypeHash, width: 1, options: func(o [][]byte) bool { return len(o) == 0 }},
}

func hasOnlyExpiry(options [][]byte) bool {
	return len(options) == 1 && command.EqualFold(options[0], "KEEPTTL") || len(options) == 2 && command.EqualFold(options[0], "PXAT") && isOneTime(options[1:])
}

func isOneTime(options [][]byte) bool {
	if len(options) != 1 {
		return false
	}
	at, ok := resp.ParseInt(options[0])
	return ok && at > 0 && at <= keyspace.MaxFieldExpire
}

// split returns the beginning of an effect on one member, and the arguments of all members. Error: errNeedsWhole.
func (e memberEffect) split(args [][]byte) (head, members [][]byte, _ error) {
	head, members = append(make([][]byte, 0, 8), args[0], nil), args[2:]
	if e.options != nil {
		i := slices.IndexFunc(members, func(arg []byte) bool { return command.EqualFold(arg, "FIELDS") })
		if i < 0 || len(members) <= i+2 || !e.options(members[:i]) || string(members[i+1]) != strconv.Itoa((len(members)-i-2)/e.width) {
			return nil, nil, errNeedsWhole
		}
		head, members = append(append(head, members[:i+1]...), wordOne), members[i+2:]
	}
	if len(members)%e.width != 0 {
		return nil, nil, errNeedsWhole
	}
	for one := range slices.Chunk(members, e.width) {
		if _, _, ok := e.member(one); !ok {
			return nil, nil, errNeedsWhole
		}
	}
	return head, members, nil
}

func (e memberEffect) member(args [][]byte) (name []byte, score float64, ok bool) {
	if e.typ != keyspace.TypeZSet || !e.adds {
		return args[0], 0, true
	}
	score, ok = resp.ParseDouble(args[0])
	return args[1], score, ok && !math.IsNaN(score)
}

// apply defers an effect, and deletes the key if no member is left. Error: errNeedsWhole.
func (t *deferredTable) apply(name string, key logslice.Key, args [][]byte) (err error) {
	e, known := memberEffects[name]
	changes := 1 // that a removal adds to the log
	switch {
	case !known || e.typ != t.typ, name == "zremrangebylex" && t.byRank:
		return errNeedsWhole
	case name == "zremrangebyrank":
		err = t.removeRanks(args)
	case e.width == 0:
		t.byLex = t.byLex || name == "zremrangebylex"
		err = t.removeRange(args)
	default:
		changes, err = len(args[2:]), t.changeMembers(e, args)
		t.least = max(t.least-changes*oneIf(e.removes), 0)
	}
	if t.changed = true; err != nil || !e.removes || t.sampled().Len() > 0 && (!t.byRank || t.least > 0) {
		return err
	}
	if err = t.settle(changes); t.members == 0 {
		t.d.ks.DB(key.DB).Delete(key.Name)
	}
	return err
}

func (t *deferredTable) removeRanks(args [][]byte) error {
	ranks, ok := parseRankRange(args[2:])
	if !ok || t.byLex {
		return errNeedsWhole
	}
	_, removed := ranks.among(t.least) // a larger set never has fewer left
	t.byRank, t.least = true, t.least-removed
	return t.d.write(t.log, 0, true, args[0], nil, args[2], args[3])
}

func (t *deferredTable) removeRange(args [][]byte) error {
	if err := t.d.sampler.Apply([]wal.Effect{{Args: [][]byte{args[0], t.sample, args[2], args[3]}}}); err != nil {
		return err
	}
	return t.d.write(t.log, 0, true, args[0], nil, args[2], args[3])
}

func (t *deferredTable) changeMembers(e memberEffect, args [][]byte) error {
	head, members, err := e.split(args)
	for ; len(members) > 0 && err == nil; members = members[e.width:] {
		member, score, _ := e.member(members)
		if e.adds {
			t.sampleAdded(member, score)
		} else if e.removes && hashOf(member) <= t.cut {
			t.sampled().Del(member)
		}
		err = t.d.write(t.log, hashOf(member), false, append(head, members[:e.width]...)...)
	}
	return err
}

// assume notes that a set must have a member at this point, in a change with only that argument. The primary's set had
// it, or the SMOVE would not be in the log. A replay of the change fails with errWrongAssumption otherwise.
func (t *deferredTable) assume(member []byte) error {
	t.assumed, t.changed = true, true
	return t.d.write(t.log, hashOf(member), false, member)
}

// buildTable applies changes to a key, unless they name their own. It calls grown after each piece of growth.
func (d *deferrer) buildTable(changes *effects, ks *keyspace.Keyspace, key logslice.Key, grown func() error) error {
	db, replayer := ks.DB(key.DB), command.NewReplayer(d.m.o.Table, ks, nil)
	before := db.MemoryUsed()
	var args [][]byte
	return changes.drain(func(r record) error {
		d.m.work += int64(len(r))
		if _, _, args = r.decode(args); len(args) == 1 {
			if ref, found := db.Lookup(key.Name); !found || !ref.Set().Contains(args[0]) {
				return errWrongAssumption
			}
			return nil
		}
		if len(args[1]) == 0 {
			args[1] = key.Name
		}
		if err := replayer.Apply([]wal.Effect{{DB: key.DB, Args: args}}); err != nil {
			return errBadPart
		}
		if db.MemoryUsed() < before+int64(d.Piece) {
			return nil
		}
		d.Tick()
		err := grown()
		before = db.MemoryUsed()
		return err
	})
}

func (d *deferrer) reserving(what string) func() error {
	return func() error { return d.Reserve(2*int64(d.Piece), what) }
}

func (t *deferredTable) restore(ks *keyspace.Keyspace, key logslice.Key, what string) error {
	if t.byRank { // buildTable would not notice that the key was deleted on the way
		if err := t.confirm(); err != nil {
			return err
		}
	}
	return t.d.buildTable(t.log, ks, key, t.d.reserving(what))
}

func (t *deferredTable) confirm() error {
	if !t.assumed && !t.byRank {
		return nil
	}
	return t.settle(0)
}

func (t *deferredTable) clone() (deferredValue, error) {
	if err := t.settle(0); err != nil {
		return nil, err
	}
	c, samples := t.d.newTable(t.typ), t.d.samples.DB(0)
	c.cut, c.members, c.least, c.expiry = t.cut, t.members, t.least, t.expiry
	samples.CopyTo(samples, t.sample, c.sample)
	return c, t.copyLog(c.log, nil)
}

// copyLog adds the changes of a settled value to another log, with the name of a key.
func (t *deferredTable) copyLog(to *effects, name []byte) error {
	return t.log.forward(t.d.m.decoding(func(r record, f wal.Effect) error {
		t.d.m.tickAfter(int64(len(r)))
		f.Args[1] = name
		return t.d.write(to, r.tag(), false, f.Args...)
	}))
}

// eachHashPart is eachPart by the members' hashes. Each part gets the global changes, and a scratch keyspace.
func (d *deferrer) eachHashPart(log *effects, fn func(ks *keyspace.Keyspace, part *effects) error) error {
	n := int(min(log.Size()/int64(d.Piece)+1, fanOut))
	partsOf := func(r record) (first, last int) {
		if r.global() {
			return 0, n - 1
		}
		return scale(r.tag(), n), scale(r.tag(), n)
	}
	return d.eachPart(log, n, partsOf, func(_ int, part *effects) error {
		ks := newScratch()
		defer ks.Close()
		return fn(ks, part)
	})
}

// settle replaces the log with one that adds each member once, and draws a new sample. recent is the number of changes
// that the current effect has made, which alone may have emptied the value.
func (t *deferredTable) settle(recent int) error {
	if !t.changed {
		return nil
	}
	old := *t
	t.dropSample()
	*t = deferredTable{d: t.d, typ: t.typ, log: t.d.m.newEffects(), sample: t.sample, cut: math.MaxUint64, scans: t.scans}
	if old.byRank {
		var digits [32]byte
		return t.d.m.replayRanks(old.log, recent, func(member []byte, score float64) error {
			return t.put(member, score, wordZADD, nil, resp.AppendDouble(digits[:0], score), member)
		})
	}
	return t.d.eachHashPart(old.log, func(ks *keyspace.Keyspace, part *effects) error {
		err := t.d.buildTable(part, ks, logslice.Key{Name: t.sample}, t.d.reserving(largePart))
		if ref, found := ks.DB(0).Lookup(t.sample); err == nil && found {
			err = t.add(ref)
		}
		return err
	})
}

func (t *deferredTable) pieces(key keyspace.Ref, fn func(keyspace.Piece) error) error {
	defer t.close()
	if err := t.settle(0); err != nil {
		return err
	}
	ks := newScratch()
	defer ks.Close()
	p := keyspace.Piece{Total: t.members, FirstExpiry: t.expiry}
	flush := func() error {
		if ks.Len() == 0 {
			return nil
		}
		p.Ref = scratchPiece(ks, key)
		err := fn(p)
		p.Offset += p.Len()
		ks.DB(0).Delete(key.Key())
		return err
	}
	if err := t.d.buildTable(t.log, ks, logslice.Key{Name: key.Key()}, flush); err != nil {
		return err
	}
	return flush()
}
