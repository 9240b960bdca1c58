package merge

import (
	"io"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// Selection restricts a merge to some keys. Other keys and their effects take neither memory nor disk space.
//
// A wanted key may have been computed from one that was left out, which is known only once the whole log has been taken
// in. The merge is then of no use, and Widen says so. A second merge with the same Selection and log also keeps all
// keys that effects link, and is complete.
type Selection struct {
	want func(db int, name []byte) bool
	emit func(db int, ref keyspace.Ref) error

	linked  nameFilter // the names in effects with several keys
	swapped bool       // databases were swapped, which links all of their keys
	lacking bool       // a key that is kept depends on one that is not
	widened bool       // linked keys are kept too
}

// NewSelection gives emit each key that want accepts, in any order. emit may change the fields of a hash, and must not
// keep the key. budget is that of the merge.
func NewSelection(want func(db int, name []byte) bool, emit func(db int, ref keyspace.Ref) error, budget int64) *Selection {
	return &Selection{want: want, emit: emit, linked: nameFilter{size: int(budget / 16)}}
}

// Widen follows the last call of Merge.Log. It reports whether the merge must be abandoned for a new one.
func (s *Selection) Widen() bool {
	again := s.lacking
	s.lacking = false
	s.widened = s.widened || again
	return again
}

func (s *Selection) keeps(db int, name []byte) bool {
	return s.widened && (s.swapped || s.linked.has(hashOf(name))) || s.want(db, name)
}

// admits reports whether the merge needs an effect.
func (s *Selection) admits(c *logslice.Change, f wal.Effect) bool {
	switch {
	case c.Flushes(nil):
		return true
	case len(c.Whole) > 0:
		s.swapped = true
		s.lacking = !s.widened
		return true
	case len(c.Writes) == 0:
		// Of the state outside keys, only the ownership matters: it decides what a flush spares.
		return command.LoggedOwnership(f.Args) != nil
	case len(c.Writes) == 1 && len(c.Sources()) == 0:
		return !s.lacking && s.keeps(c.Writes[0].DB, c.Writes[0].Name)
	case s.widened:
		return true
	}

	needed, complete := false, true
	for _, w := range c.Writes {
		s.linked.add(hashOf(w.Name))
		wanted := s.want(w.DB, w.Name)
		needed, complete = needed || wanted, complete && wanted
	}
	for _, source := range c.Sources() {
		s.linked.add(hashOf(source.Name))
		complete = complete && s.want(source.DB, source.Name)
	}
	s.lacking = s.lacking || needed && !complete
	return needed && !s.lacking
}

// deliver emits a key, unless it was kept only for the sake of others.
func (s *Selection) deliver(db int, ref keyspace.Ref) error {
	if !s.want(db, ref.Key()) {
		return nil
	}
	return s.emit(db, ref)
}

// selectBase is Base with a Selection. The digest covers all keys, so the caller has to check the file's checksum instead.
func (m *Merge) selectBase(file *rdb.Reader) error {
	var start int64 // of the last touched record
	measure := func() {
		end := m.touched.keys.records.Size()
		m.largest, start = max(m.largest, end-start), end
	}
	err := file.Split(func(r rdb.Record) io.Writer {
		switch {
		case !m.o.Selection.keeps(r.DB, r.Key):
			return io.Discard
		case m.touches(r), r.ExpiringFields: // only a pass has values that may be changed
			measure()
			return m.touched.keys.accept(r)
		}
		return m.result.accept(r)
	})
	measure()
	return err
}

// emitUntouched gives the Selection the keys that Base has copied.
func (m *Merge) emitUntouched() error {
	err := readSections(m.result.Drain(), func(r *rdb.Reader) error { return r.Walk(m.o.Selection.deliver) })
	m.result.Close()
	m.result = new(Keys)
	return err
}
