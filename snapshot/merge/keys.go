package merge

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// ErrMismatch says that keys are not those that their digest and counts describe.
var ErrMismatch = errors.New("the keys do not match their description")

// Keys is a set of keys with their values, kept on disk as RDB records. The zero value is empty, and can only be read.
type Keys struct {
	Summary
	dir     *spool.Dir
	bound   *Bound // of Verify and ConsumePieces
	records *spool.Spool
	runs    []run
	encoder *rdb.RecordWriter
	watch   func(bytes int64) // may be nil
}

// run is where the records of a database begin. They end where the next run begins.
type run struct {
	db int
	at int64
}

// NewKeys returns an empty set, which the caller closes.
func NewKeys(dir *spool.Dir) *Keys { return &Keys{dir: dir, records: dir.New()} }

// Close deletes the records. It is idempotent.
func (k *Keys) Close() {
	if k.records != nil {
		k.records.Close()
	}
}

// Size is the number of bytes of the records.
func (k *Keys) Size() int64 {
	if k.records == nil {
		return 0
	}
	return k.records.Size()
}

// Watch has read told of the bytes of records that are read from now on. nil ends that.
func (k *Keys) Watch(read func(bytes int64)) { k.watch = read }

// watchedRecords counts the bytes that are read.
type watchedRecords struct {
	io.ReaderAt
	read func(bytes int64)
}

func (w watchedRecords) ReadAt(p []byte, at int64) (int, error) {
	n, err := w.ReaderAt.ReadAt(p, at)
	w.read(int64(n))
	return n, err
}

// Add adds a key that is not in the set. Keys should come grouped by database.
func (k *Keys) Add(db int, ref keyspace.Ref) error { return k.addPiece(db, keyspace.Piece{Ref: ref}) }

func (k *Keys) addPiece(db int, p keyspace.Piece) error {
	if k.encoder == nil {
		k.encoder = rdb.NewRecordWriter(k.records)
	}
	k.enter(db)
	k.add(db, p)
	return k.encoder.WritePiece(p)
}

// accept counts a record, and returns where to copy it. The digest does not include it.
func (k *Keys) accept(r rdb.Record) io.Writer {
	k.enter(r.DB)
	k.count(r)
	return k.records
}

func (k *Keys) enter(db int) {
	if len(k.runs) == 0 || k.runs[len(k.runs)-1].db != db {
		k.runs = append(k.runs, run{db, k.records.Size()})
	}
}

// Drain returns the keys for rdb.Save. Reading them releases their disk space, so it is the set's last use.
func (k *Keys) Drain() []rdb.Section { return k.sections(k.records.Consuming()) }

// sections returns a section for each database that has keys.
func (k *Keys) sections(from io.ReaderAt) []rdb.Section {
	if k.watch != nil {
		from = watchedRecords{from, k.watch}
	}
	parts, sizes := map[int][]io.Reader{}, map[int]int64{}
	for i, r := range k.runs {
		end := k.records.Size()
		if i+1 < len(k.runs) {
			end = k.runs[i+1].at
		}
		parts[r.db] = append(parts[r.db], io.NewSectionReader(from, r.at, end-r.at))
		sizes[r.db] += end - r.at
	}
	var all []rdb.Section
	for db, c := range k.Databases {
		if c.Keys > 0 {
			all = append(all, rdb.Section{
				DB: db, Keys: c.Keys, Expires: c.Expires, ExpiringFields: c.ExpiringHashes > 0,
				Size: sizes[db], Records: io.MultiReader(parts[db]...),
			})
		}
	}
	return all
}

// Load adds all keys to ks.
func (k *Keys) Load(ks *keyspace.Keyspace) error {
	for _, s := range k.sections(k.records) {
		if err := s.Reader(ks).Select(everyKey, func() error { return nil }); err != nil {
			return err
		}
	}
	return nil
}

func everyKey(int, []byte) bool { return true }

// readSections calls read for each section, with a Reader that is not for loading.
func readSections(sections []rdb.Section, read func(*rdb.Reader) error) error {
	ks := keyspace.New(keyspace.Config{Databases: 1, Grows: true})
	defer ks.Close()
	for _, s := range sections {
		if err := read(s.Reader(ks)); err != nil {
			return err
		}
	}
	return nil
}

// summarize decodes each key for fn, and describes them all.
func (k *Keys) summarize(b *Bound, sections []rdb.Section, fn func(db int, p keyspace.Piece) error) (*Summary, error) {
	found := new(Summary)
	return found, readSections(sections, func(r *rdb.Reader) error { return found.read(r, b, k.dir, fn) })
}

func ignoreKey(int, keyspace.Piece) error { return nil }

// wholeKeys adapts fn to a reading without a Bound.
func wholeKeys(fn func(db int, ref keyspace.Ref) error) func(int, keyspace.Piece) error {
	return func(db int, p keyspace.Piece) error { return fn(db, p.Ref) }
}

// Verify decodes all keys, and compares them with the Summary. Error: ErrMismatch.
func (k *Keys) Verify() error { return k.verify(k.bound, k.sections(k.records), ignoreKey) }

// Consume is Verify that also gives each key to fn, and closes the set.
func (k *Keys) Consume(fn func(db int, ref keyspace.Ref) error) error {
	k.bound = nil
	return k.ConsumePieces(wholeKeys(fn))
}

// ConsumePieces is Consume within the Bound of the merge that made the set.
func (k *Keys) ConsumePieces(fn func(db int, p keyspace.Piece) error) error {
	defer k.Close()
	return k.verify(k.bound, k.Drain(), fn)
}

func (k *Keys) verify(b *Bound, sections []rdb.Section, fn func(db int, p keyspace.Piece) error) error {
	found, err := k.summarize(b, sections, fn)
	if err == nil && (found.Digest() != k.Digest() || !slices.Equal(found.Databases, k.Databases)) {
		err = fmt.Errorf("%w: found %+v with digest %v, expected %+v with digest %v", ErrMismatch, found.Total(), found.Digest(), k.Total(), k.Digest())
	}
	return err
}
