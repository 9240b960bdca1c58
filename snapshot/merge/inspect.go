package merge

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// InspectInMemory is the number of keys up to which Inspect writes no file.
const InspectInMemory = 1 << 19

// Inspect decodes a file that is expected to have a number of keys, and describes them. It finds what rdb.Load
// would, including a key that is there twice, but holds one value at a time. It spools 16 bytes per key.
func Inspect(file *rdb.Reader, keys int, dir *spool.Dir, b *Bound) (*Summary, error) {
	found, names := new(Summary), newFingerprints(keys, dir)
	defer names.close()
	members := new(fingerprints) // of the value that comes in pieces
	defer func() { members.close() }()
	err := found.read(file, b, dir, func(db int, p keyspace.Piece) error {
		if p.Offset == 0 {
			if err := names.add(db, p.Key()); err != nil || p.Total == 0 {
				return err
			}
			members.close()
			members = newFingerprints(p.Total, dir)
		}
		return members.addMembers(p)
	})
	if err != nil {
		return nil, err
	}
	return found, names.checkUnique()
}

const fingerprintSize = 16

type fingerprint [fingerprintSize]byte

// repeatedError is a fingerprint that was added twice.
type repeatedError fingerprint

func (repeatedError) Unwrap() error { return rdb.ErrCorrupt }
func (repeatedError) Error() string {
	return rdb.ErrCorrupt.Error() + ": a key or one of its members is in the file twice"
}

// fingerprints finds duplicate keys by 128-bit hashes. The seeds are random, so clients cannot cause a collision.
type fingerprints struct {
	seeds [2]maphash.Seed
	parts []*spool.Spool // by hash; nil: all are in buf
	buf   []byte
	table []uint32 // of positions in buf, counted from 1
}

func newFingerprints(keys int, dir *spool.Dir) *fingerprints {
	f := &fingerprints{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}}
	if keys > InspectInMemory {
		for range min(4*(keys/InspectInMemory), maxPartitions) {
			f.parts = append(f.parts, dir.New())
		}
	}
	return f
}

func (f *fingerprints) of(db int, key []byte) (sum fingerprint) {
	binary.LittleEndian.PutUint64(sum[:], maphash.Bytes(f.seeds[0], key)+uint64(db)*goldenRatio)
	binary.LittleEndian.PutUint64(sum[8:], maphash.Bytes(f.seeds[1], key))
	return sum
}

func (f *fingerprints) add(db int, key []byte) error {
	sum := f.of(db, key)
	f.buf = append(f.buf, sum[:]...)
	if f.parts == nil {
		return nil
	}
	_, err := f.parts[scale(binary.LittleEndian.Uint64(sum[8:]), len(f.parts))].Write(f.buf)
	f.buf = f.buf[:0]
	return err
}

// addMembers adds those of a piece, and checks them after the last one.
func (f *fingerprints) addMembers(p keyspace.Piece) (err error) {
	add := func(member []byte) bool {
		err = f.add(0, member)
		return err == nil
	}
	switch o := p.Object().(type) {
	case *keyspace.Set:
		o.Each(add)
	case *keyspace.ZSet:
		o.Each(func(member []byte, _ float64) bool { return add(member) })
	case *keyspace.Hash:
		o.Each(func(field, _ []byte) bool { return add(field) })
	}
	if err != nil || !p.Last() {
		return err
	}
	return f.checkUnique()
}

func (f *fingerprints) checkUnique() error {
	if f.parts == nil {
		return f.checkBuffer()
	}
	for _, part := range f.parts {
		f.buf = resized(f.buf, int(part.Size()))
		if _, err := part.ReadAt(f.buf, 0); err != nil {
			return err
		}
		if err := f.checkBuffer(); err != nil {
			return err
		}
	}
	return nil
}

func (f *fingerprints) checkBuffer() error {
	n := uint32(len(f.buf) / fingerprintSize)
	at := func(i uint32) *fingerprint { return (*fingerprint)(f.buf[int(i)*fingerprintSize:]) }
	f.table = resized(f.table, 2<<bits.Len32(n))
	clear(f.table)
	mask := uint64(len(f.table) - 1)
	for i := range n {
		place := binary.LittleEndian.Uint64(at(i)[:]) & mask
		for ; f.table[place] != 0; place = (place + 1) & mask {
			if *at(f.table[place] - 1) == *at(i) {
				return repeatedError(*at(i))
			}
		}
		f.table[place] = i + 1
	}
	return nil
}

func (f *fingerprints) close() {
	for _, part := range f.parts {
		part.Close()
	}
}

// resized returns a slice of n elements with any content, in the memory of s if they fit.
func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }
