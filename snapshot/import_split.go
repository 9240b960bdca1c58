package snapshot

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/scriptset"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/internal/merge"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
)

// splitter regroups the keys of an import's inputs by shard. It loads one input at a time and writes a temporary
// file for each shard's keys in it. A shard's data is then the merge of its files.
type splitter struct {
	dir    string
	limits keyspace.Config
	ranges []slot.Range // of each shard

	unaccepted []*keyspace.IndexDefinition // of all inputs; see mergeIndexBuilds
	in         *Imported
	p          *meter

	common *keyspace.Keyspace // what every shard gets; it has no keys
	level  int                // the highest of the inputs
	files  [][]splitFile      // of each shard
	keys   []*merge.Keys      // of each shard, from the inputs that have their keys on disk
}

// splitFile holds the keys that one input has for one shard.
type splitFile struct {
	*scratch
	size  int64
	input string
}

func (r *Repo) newSplitter(ctx context.Context, dir string, shards int, in *Imported, p *meter) *splitter {
	limits := r.o.Keyspace
	limits.Databases, limits.Grows = 0, true // the inputs check their databases
	keys, spools := make([]*merge.Keys, shards), spoolsIn(ctx, dir)
	for n := range keys {
		keys[n] = merge.NewKeys(spools)
	}
	return &splitter{
		dir: dir, limits: limits, ranges: slot.Split(shards), in: in, p: p,
		common: keyspace.New(limits), files: make([][]splitFile, shards), keys: keys,
	}
}

// add divides an input among the shards. Errors: rdb.ErrDuplicate, ErrNotRestorable and those of the input.
func (s *splitter) add(ctx context.Context, from input) error {
	st, err := from.read(s.in)
	if err != nil {
		return err
	}
	defer st.close()
	s.level = max(s.level, st.level)
	libraries, indexes := copyDefinitions(s.common, st.ks)
	s.unaccepted = append(s.unaccepted, st.unaccepted...)
	mergeIndexBuilds(s.common.Indexes(), s.unaccepted)
	for _, name := range libraries {
		if s.in.mixed { // the shards of one cluster differ while a new version is being loaded
			return fmt.Errorf("%s: %w: the function library %s already exists with different code", from.name, rdb.ErrDuplicate, name)
		}
		s.in.note(fmt.Sprintf("%s has a different version of the function library %s, which was skipped", from.name, name))
	}
	for _, name := range indexes {
		s.in.note(fmt.Sprintf("%s has a different definition of the index %q, which was skipped", from.name, name))
	}
	st.ks.Libraries().Clear()
	*st.ks.Indexes() = keyspace.Indexes{}
	st.ks.Scripts().Clear()

	if err := s.distribute(st.keys); err != nil {
		return fmt.Errorf("%s: %w", from.name, err)
	}
	if len(s.ranges) == 1 {
		return s.write(ctx, 0, from.name, st.ks)
	}
	var copied keyspace.Digest
	for n, slots := range s.ranges {
		part := keyspace.New(s.limits)
		copySlots(part, st.ks, slots)
		copied = copied.Plus(part.Digest())
		err := s.write(ctx, n, from.name, part)
		part.Close()
		if err != nil {
			return err
		}
	}
	if copied != st.ks.Digest() {
		return fmt.Errorf("%w: the keys of %s changed when they were divided among the shards", ErrNotRestorable, from.name)
	}
	return nil
}

// distribute moves keys on disk to their shards.
func (s *splitter) distribute(keys *merge.Keys) error {
	return keys.Consume(func(db int, ref keyspace.Ref) error {
		shard, _ := slices.BinarySearchFunc(s.ranges, slot.Of(ref.Key()), func(r slot.Range, n int) int { return r.Last - n })
		return s.keys[shard].Add(db, ref)
	})
}

// write stores ks as one of a shard's temporary files.
func (s *splitter) write(ctx context.Context, shard int, input string, ks *keyspace.Keyspace) error {
	if ks.Len() == 0 {
		return nil
	}
	s.p.phase(Progress{Phase: PhaseWrite, Shard: shard})
	file := &scratch{path: filepath.Join(s.dir, fmt.Sprintf("%04d-%d.rdb", shard, len(s.files[shard]))), key: keyring.Ephemeral()}
	content, err := file.write(func(w io.Writer) error {
		_, err := rdb.Save(watched{ctx: ctx, w: w, p: s.p}, ks, rdb.SaveOptions{})
		return err
	})
	if err != nil {
		return fmt.Errorf("write shard %d to %s: %w", shard, file.path, err)
	}
	s.files[shard] = append(s.files[shard], splitFile{file, content.Size, input})
	return nil
}

// shard loads a shard's data and deletes its temporary files. Error: rdb.ErrDuplicate.
func (s *splitter) shard(ctx context.Context, n int) (*replay, error) {
	st := newReplay(s.limits)
	st.level, st.keys = s.level, s.keys[n]
	for _, file := range s.files[n] {
		s.p.phase(Progress{Phase: PhaseImport, Shard: n, TotalBytes: file.size})
		if err := file.mergeInto(ctx, st.ks, s.p); err != nil {
			st.close()
			return nil, fmt.Errorf("%s: %w", file.input, err)
		}
	}
	copyDefinitions(st.ks, s.common)
	if len(s.ranges) > 1 {
		st.ks.SetOwnership(importedOwnership(n, s.ranges))
	}
	return st, nil
}

func (f splitFile) mergeInto(ctx context.Context, ks *keyspace.Keyspace, p *meter) error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer file.Close() // only read from
	if _, err := rdb.Load(watched{ctx: ctx, r: f.content(file), p: p}, ks, rdb.LoadOptions{Size: f.size, Merge: true}); err != nil {
		return err
	}
	return os.Remove(f.path)
}

// importedOwnership is the state that a shard begins with. All shards have the epoch base ImportEpoch, and
// none must take that for the sign of a recovery.
func importedOwnership(shard int, ranges []slot.Range) *migration.State {
	st := migration.Initial(shard, slot.SetOf(ranges[shard])).FirstUnder(ImportEpoch)
	st.Seen = map[int]int64{}
	for other := range ranges {
		if other != shard {
			st.Seen[other] = ImportEpoch
		}
	}
	return st
}

// copySlots copies the keys of a range of slots, in all databases, to a keyspace that grows.
func copySlots(to, from *keyspace.Keyspace, slots slot.Range) {
	const batch = 1024
	for i := range from.NumDBs() {
		db := from.DB(i)
		if db.Len() == 0 || !to.Has(i) {
			continue
		}
		copyKey := func(key []byte, _ keyspace.Ref) { db.CopyTo(to.DB(i), key, key) }
		for n := slots.First; n <= slots.Last; n++ {
			for cursor := db.ScanSlot(n, 0, batch, copyKey); cursor != 0; {
				cursor = db.ScanSlot(n, cursor, batch, copyKey)
			}
			to.Reclaim()
		}
	}
}

// copyDefinitions copies what belongs to no slot. It keeps the libraries and indexes that to has already, and
// names those that differ in from.
func copyDefinitions(to, from *keyspace.Keyspace) (libraries, indexes []string) {
	for name, code := range from.Libraries().All() {
		if had, ok := to.Libraries().Get(name); !ok {
			to.Libraries().Put(name, code)
		} else if had != code {
			libraries = append(libraries, name)
		}
	}
	for _, d := range from.Indexes().All() {
		if had := to.Indexes().Get(d.Name); had == nil {
			to.Indexes().Put(d)
		} else if !slices.Equal(had.Args, d.Args) {
			indexes = append(indexes, d.Name)
		}
	}
	for _, alias := range from.Indexes().Aliases() {
		if _, ok := to.Indexes().Alias(alias); !ok {
			name, _ := from.Indexes().Alias(alias)
			to.Indexes().SetAlias(alias, name)
		}
	}
	for source := range from.Scripts().Sources() {
		to.Scripts().Put(scriptset.Sum([]byte(source)), source)
	}
	if o := from.NotifyOverride(); o != nil {
		to.SetNotifyOverride(*o)
	}
	return libraries, indexes
}
