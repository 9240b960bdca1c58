package merge

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// fanOut bounds the parts of a deferred value. So a part takes a fixed share of a huge value, and one division is enough.
const fanOut = 64

// deferredValue is a large string, hash, set or sorted set, as a log on disk of the changes that build it.
type deferredValue interface {
	// add takes in the next piece of the value as it was.
	add(keyspace.Ref) error
	// restore builds the whole value under a key that is absent.
	restore(ks *keyspace.Keyspace, key logslice.Key, what string) error
	// pieces calls fn with the value's pieces, which have the name and expiry of a key. It is the value's last use.
	pieces(key keyspace.Ref, fn func(keyspace.Piece) error) error
	// clone returns a settled copy, which no key has yet. A settled value has no changes to replay.
	clone() (deferredValue, error)
	// size is the bytes of a settled value.
	size() int64
	// confirm checks what was assumed of the value. Error: errWrongAssumption.
	confirm() error
	placeholder() []byte
	close()
}

// errBadPart is not an ErrBadEffect, which would blame the log, and which a repair would skip with the value half built.
var errBadPart = errors.New("a change of a large value cannot be applied to one of its parts")

// deferrer keeps the large values of one pass on disk. In the keyspace, each has a placeholder: a string with a random
// token and the value's number. Effects that do not read a value, such as RENAME or PEXPIREAT, apply to that.
type deferrer struct {
	*Bound
	m        *Merge
	ks       *keyspace.Keyspace
	replayer *command.Replayer

	token   []byte
	values  map[string]deferredValue // by placeholder
	created uint64                   // values so far
	loading deferredValue            // the one whose pieces the base is giving
	sweptAt int64                    // see sweep
	whole   map[uint64]bool          // hashes of the names whose values an effect has needed whole; nil: all are
	checkAt int64                    // the memory at which large values are looked for

	samples *keyspace.Keyspace // see deferredTable
	sampler *command.Replayer
	change  logslice.Change
	record  record
}

func newDeferrer(m *Merge, ks *keyspace.Keyspace, replayer *command.Replayer, defers bool) *deferrer {
	d := &deferrer{Bound: m.o.Bound, m: m, ks: ks, replayer: replayer, token: []byte(rand.Text()), samples: newScratch()}
	d.values = map[string]deferredValue{}
	if d.sampler = command.NewReplayer(m.o.Table, d.samples, nil); defers {
		d.whole = map[uint64]bool{}
	}
	return d
}

func newScratch() *keyspace.Keyspace { return keyspace.New(keyspace.Config{Databases: 1}) }

func (d *deferrer) close() {
	for _, v := range d.values {
		v.close()
	}
	d.samples.Close()
}

// valueOf returns the value that a key is the placeholder of, or nil.
func (d *deferrer) valueOf(ref keyspace.Ref) deferredValue {
	if d == nil || ref.Type() != keyspace.TypeString || !bytes.HasPrefix(ref.Str(), d.token) {
		return nil
	}
	return d.values[string(ref.Str())]
}

// register returns the placeholder for a new value, which is closed by sweep or at the end of the pass.
func (d *deferrer) register(v deferredValue) []byte {
	d.created++
	placeholder := binary.LittleEndian.AppendUint64(bytes.Clone(d.token), d.created)
	d.values[string(placeholder)] = v
	return placeholder
}

// sweep closes the values that no key has, so that a result which is stored again and again does not fill the disk.
// It visits all keys, and therefore waits until as much other work has been done.
func (d *deferrer) sweep() error {
	const workPerValue = 1 << 10 // so that tiny values do not pile up in memory
	work := d.m.work + workPerValue*int64(d.created)
	if work-d.sweptAt < d.ks.MemoryUsed() {
		return nil
	}
	used := map[deferredValue]bool{}
	for db := range d.ks.NumDBs() {
		d.ks.DB(db).Each(func(_ []byte, ref keyspace.Ref) bool {
			used[d.valueOf(ref)] = true
			return true
		})
	}
	for placeholder, v := range d.values {
		if used[v] {
			continue
		}
		if err := v.confirm(); err != nil {
			return err
		}
		v.close()
		delete(d.values, placeholder)
	}
	d.sweptAt = work
	return nil
}

func (d *deferrer) lookup(key logslice.Key) (ref keyspace.Ref, v deferredValue, found bool) {
	if d.ks.Has(key.DB) {
		if ref, found = d.ks.DB(key.DB).Lookup(key.Name); found {
			v = d.valueOf(ref)
		}
	}
	return ref, v, found
}

func (d *deferrer) mayDefer(name []byte) bool { return d.whole != nil && !d.whole[hashOf(name)] }

// begin gives an absent key an empty deferred value.
func (d *deferrer) begin(key logslice.Key, typ keyspace.Type, expireAt int64) (v deferredValue) {
	if typ == keyspace.TypeString {
		v = d.newString()
	} else {
		v = d.newTable(typ)
	}
	d.ks.DB(key.DB).SetString(key.Name, v.placeholder())
	setExpiry(d.ks.DB(key.DB), key.Name, expireAt)
	return v
}

func setExpiry(db *keyspace.DB, name []byte, at int64) {
	if at != keyspace.NoExpire {
		db.SetExpire(name, at)
	}
}

// load takes in a piece of a key of the base.
func (d *deferrer) load(db int, p keyspace.Piece) error {
	key := logslice.Key{DB: db, Name: p.Key()}
	if p.Offset == 0 {
		d.loading = d.begin(key, p.Type(), p.ExpireAt())
	}
	if err := d.loading.add(p.Ref); err != nil || !p.Last() || d.mayDefer(key.Name) {
		return err
	}
	return d.restore(key, wholeValues)
}

// evict defers a value that is in memory.
func (d *deferrer) evict(key logslice.Key) error {
	defer d.ks.Reclaim() // until then, the deleted value is intact
	ref, _, _ := d.lookup(key)
	d.ks.DB(key.DB).Delete(key.Name)
	return d.begin(key, ref.Type(), ref.ExpireAt()).add(ref)
}

// restore brings a key's value into memory, if it is deferred. It stays there, because the next effect may need it too.
func (d *deferrer) restore(key logslice.Key, what string) error {
	ref, v, _ := d.lookup(key)
	if v == nil {
		return nil
	}
	if d.whole != nil {
		d.whole[hashOf(key.Name)] = true
	}
	defer v.close()
	db, expireAt := d.ks.DB(key.DB), ref.ExpireAt()
	db.Delete(key.Name)
	err := v.restore(d.ks, key, what)
	setExpiry(db, key.Name, expireAt)
	return err
}

const (
	wholeValues = "a large value that cannot be divided"
	largePart   = "a part of a large value"
)

// check defers the values that have become large. It fails if the rest has outgrown the budget and the free memory.
func (d *deferrer) check() error {
	if d == nil || d.ks.MemoryUsed() <= d.checkAt {
		return nil
	}
	var found []logslice.Key
	for db := range d.ks.NumDBs() {
		d.ks.DB(db).Each(func(name []byte, ref keyspace.Ref) bool {
			switch ref.Type() {
			case keyspace.TypeString, keyspace.TypeHash, keyspace.TypeSet, keyspace.TypeZSet:
				if ref.MemoryUsed() > int64(d.Piece) && d.mayDefer(name) && d.valueOf(ref) == nil {
					found = append(found, logslice.Key{DB: db, Name: bytes.Clone(name)})
				}
			}
			return true
		})
	}
	for _, key := range found {
		if err := d.evict(key); err != nil {
			return err
		}
	}
	used := d.ks.MemoryUsed()
	step := max(4*int64(d.Piece), used/16)
	if d.checkAt = used + step; used <= 2*d.m.o.Budget {
		return nil
	}
	return d.Reserve(step, wholeValues)
}

// write adds a change to the log of a value.
func (d *deferrer) write(log *effects, tag uint64, global bool, args ...[]byte) error {
	d.record = encodeRecord(d.record, tag, global, 0, wal.Effect{Args: args})
	return log.add(d.record)
}

// eachPart divides a log, which it closes, and calls fn with each part. choose returns the parts that get a change.
func (d *deferrer) eachPart(log *effects, n int, choose func(record) (first, last int), fn func(i int, part *effects) error) error {
	defer log.Close()
	if n == 1 {
		return fn(0, log)
	}
	parts := make([]*effects, n)
	for i := range parts {
		parts[i] = d.m.newEffects()
		defer parts[i].Close()
	}
	err := log.drain(func(r record) error {
		first, last := choose(r)
		for _, part := range parts[first : last+1] {
			if err := part.add(r); err != nil {
				return err
			}
		}
		return nil
	})
	for i := 0; i < n && err == nil; i++ {
		d.Tick()
		err = fn(i, parts[i])
		parts[i].Close()
	}
	return err
}

// scratchPiece is the only key of a scratch keyspace, with the expiry of the key whose name it has.
func scratchPiece(ks *keyspace.Keyspace, key keyspace.Ref) keyspace.Ref {
	setExpiry(ks.DB(0), key.Key(), key.ExpireAt())
	ref, _ := ks.DB(0).Lookup(key.Key())
	return ref
}
