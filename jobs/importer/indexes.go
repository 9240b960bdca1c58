package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/sourceindex"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// The importer keeps a catalog of each source's search indexes, and sends it to all shards whenever it changes.
// They commit it with the position, and derive their definitions from it (node/engine/bulk).

// sourceIndexes are the search indexes of a source.
type sourceIndexes struct {
	mu      sync.Mutex // the switch reads while the follower writes
	catalog sourceindex.Catalog
	sent    string   // the catalog as of the last command
	skipped []string // a line for each that is not imported
}

func (im *importer) skipsIndexes() bool { return im.SkipUnsupported || im.SkipUnsupportedIndexes }

// readCatalogs gives each source the catalog of the position at which it resumes. It comes before the sessions run.
func (a *attempt) readCatalogs() error {
	for shard, out := range a.out {
		catalogs, err := out.Catalogs()
		if err != nil {
			return a.target.at(shard, err)
		}
		if shard == 0 {
			a.ownIndexes = catalogs[sourceindex.Own]
		}
		for _, s := range a.sources {
			if a.from == nil || a.from[shard][s.name].Offset != a.from.earliest(s.name).Offset {
				continue
			}
			c, err := sourceindex.Parse(catalogs[s.name])
			if err != nil {
				return fmt.Errorf("%w: %w", errAnew, err)
			}
			s.indexes.catalog, s.indexes.sent = *c, catalogs[s.name]
		}
	}
	return nil
}

// changeIndexes changes the source's catalog, and returns the command for the shards, if they need one.
func (f *follower) changeIndexes(change func(*sourceindex.Catalog)) ([][]byte, error) {
	x := &f.s.indexes
	x.mu.Lock()
	defer x.mu.Unlock()
	change(&x.catalog)
	text, skipped := x.catalog.String(), x.catalog.Unsupported()
	if skipped != nil && !f.a.skipsIndexes() {
		return nil, sourceindex.UnsupportedError(skipped)
	}
	f.a.skipIndexes(f.s, skipped)
	if text == x.sent {
		return nil, nil
	}
	x.sent = text
	return [][]byte{[]byte("INDEXES"), []byte(text)}, nil
}

// skipIndexes records what is not imported, and warns of what is new.
func (a *attempt) skipIndexes(s *source, lines []string) {
	for _, line := range lines {
		if !slices.Contains(s.indexes.skipped, line) {
			a.Logger.Warn(s.skippedLine(line))
		}
	}
	s.indexes.skipped = lines
}

// loadIndexes is rdb.ScanOptions.Module.
func (f *follower) loadIndexes(m *rdb.ModuleData) (taken bool, _ error) {
	args, err := f.changeIndexes(func(c *sourceindex.Catalog) { taken = c.Read(m) })
	for i := 0; i < len(f.lanes) && args != nil; i++ {
		f.lanes[i].batch.Add(0, args...)
	}
	return taken, err
}

// followIndexes applies a command of the stream to the catalog, and reports whether it does nothing else.
func (f *follower) followIndexes(ctx context.Context, command [][]byte) (done bool, _ error) {
	if !sourceindex.Concerns(command[0]) {
		return false, nil
	}
	args, err := f.changeIndexes(func(c *sourceindex.Catalog) { done = c.Apply(f.db, command) })
	for i := 0; i < len(f.lanes) && args != nil && err == nil; i++ {
		err = f.addTo(ctx, i, 0, args)
	}
	return done, err
}

// indexNotes names the indexes that the cluster lacks. The followers have ended.
func (a *attempt) indexNotes() (notes []string) {
	catalogs := map[string]string{sourceindex.Own: a.ownIndexes}
	for _, s := range a.sources {
		catalogs[s.name] = s.indexes.sent
	}
	_, conflicts, _ := sourceindex.Merge(catalogs) // the shards have merged the same
	for _, s := range a.sources {
		for _, line := range slices.Concat(s.indexes.skipped, conflicts[s.name]) {
			notes = append(notes, s.skippedLine(line))
		}
	}
	return notes
}

// listIndexes returns the sorted names of the indexes of a database.
func listIndexes(conn *wire.Conn, db int) (names []string, _ error) {
	if err := conn.Select(db); err != nil && (db != 0 || !wire.Refused(err)) {
		return nil, err
	}
	r, err := conn.Do("FT._LIST")
	for _, name := range r.List {
		names = append(names, name.String())
	}
	slices.Sort(names)
	return names, err
}

// nameIndexes is for a copy by SCAN. It cannot read definitions: FT.INFO omits aliases and some options.
func (a *attempt) nameIndexes(s *source) error {
	var lines []string
	dbs := s.info.Databases()
	dbs[0] = wire.Count{}
	for _, db := range slices.Sorted(maps.Keys(dbs)) {
		names, err := listIndexes(s.conn, db)
		if err != nil && !wire.Refused(err) {
			return err
		}
		if err != nil && db == 0 && s.info.HasModule("search") {
			lines = append(lines, "its search indexes, if it has any (it refused FT._LIST)")
		}
		for _, name := range names {
			lines = append(lines, fmt.Sprintf("the search index %.100q (a copy by SCAN reads no definitions: run FT.CREATE)", name))
		}
	}
	slices.Sort(lines)
	a.skipIndexes(s, slices.Compact(lines))
	return nil
}

// compareIndexes requires that the catalog has the names that the source lists, if it lists any.
func (s *stopped) compareIndexes() error {
	s.indexes.mu.Lock()
	got, complete := s.indexes.catalog.Names()
	s.indexes.mu.Unlock()
	if !complete || got == nil && (!s.info.HasModule("search") || s.left.Count() > 0) {
		return nil
	}
	switch want, err := listIndexes(s.control, 0); {
	case wire.Refused(err):
	case err != nil:
		return atSource(s.Server, err)
	case !slices.Equal(got, want):
		return differs(fmt.Errorf("%v has the search indexes %.100q, and the import has seen %.100q", s.Server, want, got))
	}
	return nil
}
