package merge

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/wal"
)

// Options configure a Merge.
type Options struct {
	// State is an empty keyspace, which gets everything but keys: libraries, indexes and shard state.
	// Keys are replayed under its configuration.
	State *keyspace.Keyspace
	Table *command.Table
	Dir   *spool.Dir
	// Budget is how many bytes of keys and values may be in memory, in addition to the largest value.
	Budget int64
	// HasMemory reports whether so many more bytes are free. A pass that exceeds the budget keeps asking.
	HasMemory func(bytes int64) bool
	// Bound, unless nil, also keeps the largest value out of memory.
	Bound *Bound
	// Base describes the base, and is zero without one.
	Base Description
	// Slots restricts the result, unless it is nil.
	Slots *slot.Set
	// Selection, unless nil, gets the keys in place of the result. It excludes Bound, Slots and Skip.
	Selection *Selection
	// Progress is told of the passes of Finish. Their total grows when one does not fit.
	Progress func(done, total int)
	// Skip, unless nil, makes the merge leave out effects that cannot be applied. It hears of each at least once.
	Skip func(seq uint64, why error)
}

// Description is what a manifest says of a file.
type Description struct {
	Keys, Expires int
	Digest        keyspace.Digest
}

// Merge is one merge, for one goroutine. Call Log for each unit, Base if there is one, Finish and Close, in that order.
// After an error, only Close may be called.
type Merge struct {
	o       Options
	result  *Keys
	touched *partition // the keys of the base that need a replay, and all effects on keys
	state   *effects   // those on Options.State, and the global ones

	names     nameFilter   // of the keys of all effects
	links     links        // between the keys of effects that have several
	databases map[int]bool // in which every key is touched
	all       bool         // every key is touched
	opaque    bool         // the keys of some effect are unknown, so only a full replay is right

	globals uint64               // so far
	spared  map[uint64]*slot.Set // by the tag of a flush, if it spares any slots

	passes, planned int
	work            int64 // encoded bytes of the keys and effects that were decoded
	largest         int64 // bytes of the largest touched value or effect

	change logslice.Change
	record record
	args   [][]byte
}

// New begins a merge.
func New(o Options) *Merge {
	m := &Merge{o: o, result: NewKeys(o.Dir), databases: map[int]bool{}, spared: map[uint64]*slot.Set{}}
	m.result.bound = o.Bound
	m.touched, m.state = m.newPartition(), m.newEffects()
	m.names.size, m.links = min(o.Base.Keys, int(o.Budget/2)), newLinks(o.Budget)
	return m
}

func (m *Merge) newEffects() *effects {
	return &effects{Spool: m.o.Dir.NewCompressed(), batch: m.o.Budget / 256}
}

// Close deletes the temporary files, except those of a result that Finish has returned.
func (m *Merge) Close() {
	m.result.Close()
	m.touched.close()
	m.state.Close()
}

// Log takes in the next unit, which is in entry seq. A bad effect is reported by Finish.
func (m *Merge) Log(seq uint64, unit []wal.Effect) error {
	for _, f := range unit {
		step := command.SeparableBy(f.Args)
		if n := len(f.Args) - 1; step == 0 || n == 0 || n%step != 0 {
			if err := m.logEffect(seq, f); err != nil {
				return err
			}
			continue
		}
		for one := range slices.Chunk(f.Args[1:], step) {
			m.args = append(append(m.args[:0], f.Args[0]), one...)
			if err := m.logEffect(seq, wal.Effect{DB: f.DB, Args: m.args}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *Merge) logEffect(seq uint64, f wal.Effect) error {
	c, to := &m.change, m.touched.effects
	var tag uint64
	switch err := c.Parse(f); {
	case err != nil && m.o.Selection != nil:
		return err
	case m.o.Selection != nil && !m.o.Selection.admits(c, f):
		return nil
	case err != nil:
		m.opaque, m.all = true, true
	case c.All || len(c.Whole) > 0:
		return m.logGlobal(seq, f)
	case len(c.Writes) == 0:
		to = m.state
	default:
		tag = hashOf(c.Writes[0].Name)
		m.names.add(tag)
		for _, w := range c.Writes[1:] {
			m.link(tag, hashOf(w.Name))
		}
		for _, source := range c.Sources() {
			m.link(tag, hashOf(source.Name))
		}
	}
	m.record = encodeRecord(m.record, tag, false, seq, f)
	m.largest = max(m.largest, int64(len(m.record)))
	return to.add(m.record)
}

// link notes another key of an effect.
func (m *Merge) link(first, other uint64) {
	if other != first {
		m.names.add(other)
		m.links.join(first, other)
	}
}

func (m *Merge) logGlobal(seq uint64, f wal.Effect) error {
	m.all = m.all || m.change.All
	for _, db := range m.change.Whole {
		m.databases[db] = true
	}
	m.globals++
	m.record = encodeRecord(m.record, m.globals, true, seq, f)
	if m.change.Flushes(nil) {
		if err := m.state.add(m.record); err != nil {
			return err
		}
	}
	return m.touched.effects.add(m.record)
}

// Base reads the base, from a Reader whose keyspace is Options.State. Errors: ErrMismatch, and those of the Reader.
func (m *Merge) Base(file *rdb.Reader) (err error) {
	if m.o.Selection != nil {
		return m.selectBase(file)
	}
	pages := m.o.Bound.newPages(m.o.Dir) // Split decodes consumer groups
	defer pages.end(&err)
	err = pages.limit(file).Split(func(r rdb.Record) io.Writer {
		// Only decoding tells whether a stream has delivery state.
		if m.touches(r) || r.Delivery || !m.wants(r.Key) {
			return m.touched.keys.accept(r)
		}
		return m.result.accept(r)
	})
	if err != nil {
		return err
	}
	before, err := m.touched.keys.summarize(m.o.Bound, m.touched.keys.sections(m.touched.keys.records), func(_ int, p keyspace.Piece) error {
		m.largest = max(m.largest, p.MemoryUsed())
		return nil
	})
	if err != nil {
		return err
	}
	m.work += m.touched.keys.records.Size()
	want, touched, copied := m.o.Base, before.Total(), m.result.Total()
	if keys, expires := touched.Keys+copied.Keys, touched.Expires+copied.Expires; keys != want.Keys || expires != want.Expires {
		return fmt.Errorf("%w: it loads as %d keys (%d with an expiry), expected %d (%d)", ErrMismatch, keys, expires, want.Keys, want.Expires)
	}
	m.result.copied = want.Digest.Minus(m.o.State.Digest()).Minus(before.Digest())
	return nil
}

// touches reports whether the log may change a key of the base.
func (m *Merge) touches(r rdb.Record) bool {
	return m.all || m.databases[r.DB] || m.names.has(hashOf(r.Key))
}

func (m *Merge) wants(key []byte) bool { return m.o.Slots == nil || m.o.Slots.Has(slot.Of(key)) }

// Finish completes Options.State and returns the keys, which the caller verifies and closes.
// Errors: command.ErrBadEffect, and those of the disk.
func (m *Merge) Finish(ctx context.Context) (*Keys, error) {
	m.names, m.record, m.args, m.change = nameFilter{}, nil, nil, logslice.Change{} // free for the passes
	if err := m.replayState(); err != nil {
		return nil, err
	}
	if m.o.Selection != nil {
		if err := m.emitUntouched(); err != nil {
			return nil, err
		}
	}
	m.progress(0, 1)
	if err := m.replay(ctx, m.touched, 0, 1); err != nil {
		return nil, err
	}
	result := m.result
	m.result = new(Keys)
	return result, nil
}

// replayState also finds the slots that each flush spares, which depend on the ownership at that point.
func (m *Merge) replayState() error {
	replayer := command.NewReplayer(m.o.Table, m.o.State, nil)
	return m.state.drain(m.decoding(func(r record, f wal.Effect) error {
		if !r.global() {
			return replayer.Apply([]wal.Effect{f})
		}
		if o := m.o.State.Ownership(); o != nil && !o.Kept().Empty() {
			m.spared[r.tag()] = new(o.Kept())
		}
		return nil
	}))
}

func (m *Merge) progress(finished, planned int) {
	m.passes += finished
	m.planned += planned
	m.o.Progress(m.passes, m.planned)
}
