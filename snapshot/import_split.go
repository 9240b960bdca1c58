package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/snapshot/spool"
)

const (
	// splitBuffers bounds the bytes that the shards' spools hold in memory together.
	splitBuffers = 32 << 20
	// leastSplitBlock is the smallest block of those spools, in bytes.
	leastSplitBlock = 4 << 10
)

// splitter regroups the keys of an import's inputs by shard, on disk. It takes one key at a time.
//
// Call add for each input, then finish, then shard for each shard.
type splitter struct {
	limits    keyspace.Config
	databases int          // that the new cluster has
	ranges    []slot.Range // of each shard
	now       int64        // keys that have expired by then are left out
	in        *Imported
	p         *meter

	inputs     []string                    // their names; the last one is being read
	unaccepted []*keyspace.IndexDefinition // of all inputs; see mergeIndexBuilds
	common     *keyspace.Keyspace          // what every shard gets; it has no keys
	level      int                         // the highest of the inputs

	spools *spool.Dir
	keys   *merge.Division // a part for each shard, and a last one for expired keys
}

func (r *Repo) newSplitter(ctx context.Context, dir string, shards, databases int, in *Imported, p *meter) *splitter {
	limits := r.o.Keyspace
	limits.Databases, limits.Grows = 0, true // add checks the databases
	block := min(max(splitBuffers/shards, leastSplitBlock), spool.DefaultBlock)
	spools := spool.NewDir(ctx, dir, block)
	return &splitter{
		limits: limits, databases: databases, ranges: slot.Split(shards), now: r.now().UnixMilli(), in: in, p: p,
		common: keyspace.New(limits), spools: spools, keys: merge.NewDivision(spools, shards+1),
	}
}

func (s *splitter) close() {
	s.common.Close()
	s.keys.Close()
}

// add divides an input among the shards. Errors: rdb.ErrDuplicate, rdb.ErrUnsupported and those of the input.
func (s *splitter) add(from input) error {
	s.inputs = append(s.inputs, from.name)
	s.in.coverage.nextInput()
	st, err := from.read(s)
	if err != nil {
		return err
	}
	defer st.close()
	if err := s.addDefinitions(from.name, st); err != nil {
		return err
	}
	if err := s.addKeys(st); err != nil {
		return fmt.Errorf("%s: %w", from.name, err)
	}
	return s.checkDatabases()
}

// addDefinitions takes what belongs to no slot.
func (s *splitter) addDefinitions(input string, st *replay) error {
	s.level = max(s.level, st.level)
	libraries, indexes := copyDefinitions(s.common, st.ks)
	s.unaccepted = append(s.unaccepted, st.unaccepted...)
	mergeIndexBuilds(s.common.Indexes(), s.unaccepted)
	for _, name := range libraries {
		if s.in.mixed { // the shards of one cluster differ while a new version is being loaded
			return fmt.Errorf("%s: %w: the function library %s already exists with different code", input, rdb.ErrDuplicate, name)
		}
		s.in.note(fmt.Sprintf("%s has a different version of the function library %s, which was skipped", input, name))
	}
	for _, name := range indexes {
		s.in.note(fmt.Sprintf("%s has a different definition of the index %q, which was skipped", input, name))
	}
	return nil
}

// addKeys takes the keys that an input has not handed over while it was read: those in memory, and those on disk.
func (s *splitter) addKeys(st *replay) (err error) {
	inMemory := st.ks.Len()
	s.p.phase(Progress{Phase: PhaseSplit, TotalBytes: st.keys.Size(), TotalEntries: uint64(inMemory)})
	for i := 0; i < st.ks.NumDBs() && err == nil; i++ {
		st.ks.DB(i).Each(func(_ []byte, ref keyspace.Ref) bool {
			s.p.entry()
			err = s.Add(i, ref)
			return err == nil
		})
	}
	if err != nil {
		return err
	}
	st.keys.Watch(s.p.bytes)
	return st.keys.Consume(s.Add) // which compares the digest of all keys, expired ones included
}

// Add implements aof.Sink.
func (s *splitter) Add(db int, ref keyspace.Ref) error {
	s.in.coverage.addKey(ref.Key())
	part := len(s.ranges)
	if !isExpired(ref, s.now) {
		part = s.shardOf(ref.Key())
	}
	return s.keys.Add(part, len(s.inputs)-1, db, ref)
}

func (s *splitter) shardOf(key []byte) int {
	if len(s.ranges) == 1 {
		return 0
	}
	shard, _ := slices.BinarySearchFunc(s.ranges, slot.Of(key), func(r slot.Range, n int) int { return r.Last - n })
	return shard
}

// GiveBack implements aof.Sink. Only the first input may have commands, so all keys are its own. They include the
// expired ones, which a command may yet persist.
func (s *splitter) GiveBack(ks *keyspace.Keyspace) error {
	want := ks.Digest()
	for n := range len(s.ranges) + 1 {
		part := s.keys.Part(n)
		want = want.Plus(part.Digest())
		if err := part.Load(ks); err != nil {
			return err
		}
	}
	if ks.Digest() != want {
		return fmt.Errorf("%w: its keys changed in a temporary file", ErrNotRestorable)
	}
	s.keys.Close()
	s.keys = merge.NewDivision(s.spools, len(s.ranges)+1)
	return nil
}

// checkDatabases refuses data that the new cluster's nodes could not load.
func (s *splitter) checkDatabases() error {
	needed := 0
	for n := range len(s.ranges) + 1 {
		needed = max(needed, len(s.keys.Part(n).Databases))
	}
	if needed <= s.databases {
		return nil
	}
	return fmt.Errorf("%w: there are keys in database %d, but the cluster has databases 0 to %d: "+
		"run the import and the nodes with --databases %d or more (under a control plane, the parameter `databases`)", rdb.ErrUnsupported, needed-1, s.databases-1, needed)
}

// finish drops the expired keys, and refuses a key that came twice. Errors: rdb.ErrDuplicate, rdb.ErrCorrupt.
func (s *splitter) finish() error {
	expired := s.keys.Part(len(s.ranges))
	s.in.Expired = expired.Total().Keys
	expired.Close()

	err := s.keys.CheckUnique()
	twice, ok := errors.AsType[*merge.DuplicateError](err)
	switch {
	case !ok:
		return err
	case twice.First == twice.Second:
		return fmt.Errorf("%s: %w: the key is in the file twice (%w)", s.inputs[twice.First], rdb.ErrCorrupt, twice)
	}
	return fmt.Errorf("%s: %w: the key already exists in %s (%w)", s.inputs[twice.Second], rdb.ErrDuplicate, s.inputs[twice.First], twice)
}

// shard returns a shard's data, which the caller closes.
func (s *splitter) shard(n int) *replay {
	st := newReplay(s.limits)
	st.level, st.keys = s.level, s.keys.Part(n)
	copyDefinitions(st.ks, s.common)
	if len(s.ranges) > 1 {
		st.ks.SetOwnership(importedOwnership(n, s.ranges))
	}
	return st
}

func isExpired(ref keyspace.Ref, now int64) bool {
	at := ref.LivesUntil()
	return at != keyspace.NoExpire && at < now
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
