package merge

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// Division collects the keys of several inputs on disk, divided into parts, and finds a key that was added twice.
// It holds one value at a time, and a block of its Dir for each part.
type Division struct {
	dir   *spool.Dir
	parts []*Keys

	// The parts share these, whose buffers grow to the largest element that they have seen.
	digester keyspace.Digester
	encoder  *rdb.RecordWriter
	target   struct{ io.Writer } // of encoder

	names *spool.Spool // of all keys, each after its input, database and length
	count int
	head  []byte
}

// NewDivision returns a Division with empty parts, which the caller closes.
func NewDivision(dir *spool.Dir, parts int) *Division {
	d := &Division{dir: dir, parts: make([]*Keys, parts), names: dir.New()}
	d.encoder = rdb.NewRecordWriter(&d.target)
	for n := range d.parts {
		d.parts[n] = NewKeys(dir)
	}
	return d
}

// Close deletes the temporary files, including those of the parts.
func (d *Division) Close() {
	d.names.Close()
	for _, part := range d.parts {
		part.Close()
	}
}

// Part returns the keys of a part.
func (d *Division) Part(n int) *Keys { return d.parts[n] }

// Add adds a key of an input to a part. Keys should come grouped by database.
func (d *Division) Add(part, input, db int, ref keyspace.Ref) error {
	if err := d.addName(input, db, ref.Key()); err != nil {
		return err
	}

	to := d.parts[part]
	before := d.digester.Digest()
	d.digester.Add(db, ref)
	to.copied = to.copied.Plus(d.digester.Digest().Minus(before))
	to.count(describe(db, keyspace.Piece{Ref: ref}))

	to.enter(db)
	d.target.Writer = to.records
	return d.encoder.Write(ref)
}

func (d *Division) addName(input, db int, key []byte) error {
	d.count++
	d.head = d.head[:0]
	for _, n := range [...]int{input, db, len(key)} {
		d.head = binary.AppendUvarint(d.head, uint64(n))
	}
	if _, err := d.names.Write(d.head); err != nil {
		return err
	}
	_, err := d.names.Write(key)
	return err
}

// eachName gives fn the names in the order in which they were added. fn must not keep the key.
func (d *Division) eachName(fn func(input, db int, key []byte) error) error {
	in := bufio.NewReaderSize(io.NewSectionReader(d.names, 0, d.names.Size()), spool.DefaultBlock)
	var key []byte
	for range d.count {
		var head [3]uint64
		for i := range head {
			n, err := binary.ReadUvarint(in)
			if err != nil {
				return err
			}
			head[i] = n
		}
		key = resized(key, int(head[2]))
		if _, err := io.ReadFull(in, key); err != nil {
			return err
		}
		if err := fn(int(head[0]), int(head[1]), key); err != nil {
			return err
		}
	}
	return nil
}

// DuplicateError is a key that was added twice.
type DuplicateError struct {
	DB            int
	Key           string
	First, Second int // the inputs
}

func (e *DuplicateError) Error() string {
	return fmt.Sprintf("key %s in database %d", rdb.QuoteKey([]byte(e.Key)), e.DB)
}

// CheckUnique follows the last Add. It spools 16 bytes per key. Error: *DuplicateError.
func (d *Division) CheckUnique() error {
	defer d.names.Close()
	seen := newFingerprints(d.count, d.dir)
	defer seen.close()
	err := d.eachName(func(_, db int, key []byte) error { return seen.add(db, key) })
	if err != nil {
		return err
	}
	err = seen.checkUnique()
	repeated, ok := errors.AsType[repeatedError](err)
	if !ok {
		return err
	}

	// A fingerprint does not tell the name, so read the names again.
	var found *DuplicateError
	err = d.eachName(func(input, db int, key []byte) error {
		if seen.of(db, key) != fingerprint(repeated) {
			return nil
		}
		if found == nil {
			found = &DuplicateError{DB: db, Key: string(key), First: input}
			return nil
		}
		found.Second = input
		return found
	})
	if err == nil {
		return repeated
	}
	return err
}
