package snapshot

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/wal"
)

// linkedBudgets is how many times its budget a KeyList asks for, rather than replay linked keys several times.
const linkedBudgets = 3

// KeyList collects notes about chosen keys as they were at points of shards' logs, and returns them sorted. It holds
// about twice its budget in memory, plus a few times the largest value and those that it was computed from. The rest is
// in temporary files. It is for one goroutine.
type KeyList struct {
	space  *Workspace
	budget int64

	// A note is sorted under its database and name. It follows the number of the attempt that has made it.
	notes      *spool.Sorter
	counts     []int // of each attempt's notes; 0 for one that has failed
	key, value []byte
}

// NewKeyList returns an empty list with a budget in bytes, which can be used until ctx ends. The caller closes it.
func (w *Workspace) NewKeyList(ctx context.Context, budget int64) *KeyList {
	return &KeyList{space: w, budget: budget, notes: w.Spools(ctx).NewSorter(int(budget / 2))}
}

// Close deletes the notes. It is idempotent.
func (l *KeyList) Close() { l.notes.Close() }

// Len is the number of notes.
func (l *KeyList) Len() (n int) {
	for _, count := range l.counts {
		n += count
	}
	return n
}

// Drain calls fn with the notes by database, then by name, then in the order of the calls of Add. The arguments are
// valid during the call. It is the list's last use.
func (l *KeyList) Drain(fn func(db int, name, note []byte) error) error {
	l.key, l.value = nil, nil
	return l.notes.Drain(func(key, value []byte) error {
		attempt, n := binary.Uvarint(value)
		if l.counts[attempt] == 0 {
			return nil
		}
		return fn(int(binary.BigEndian.Uint32(key)), key[4:], value[n:])
	})
}

// KeyQuery names some keys at a point of a shard's log.
type KeyQuery struct {
	// Seq and Units are the point: after entry Seq and the first Units units of the next one.
	Seq   uint64
	Units int
	// Want chooses the keys, among which are expired ones and those that a slot move hides.
	Want func(db int, name []byte) bool
	// Note appends a note about a key to dst. It may delete fields of a hash, and may see a key more than once.
	Note func(dst []byte, db int, ref keyspace.Ref) ([]byte, error)
	// Flush, unless nil, has deleted every wanted key before the point. That usually saves reading the earlier data.
	Flush *Flush
	// Progress may be nil.
	Progress func(Progress)
}

// Flush is a FLUSHALL or FLUSHDB that has spared no slot.
type Flush struct {
	Seq    uint64 // of its entry
	Effect int    // its index among all effects of that entry
	All    bool   // it is a FLUSHALL
}

// errNeedsEarlierData says that a wanted key was computed from one that a flush has not deleted.
var errNeedsEarlierData = errors.New("the keys depend on data from before the flush")

// Add adds a note for each wanted key. It rebuilds them from the newest intact snapshot, whose SHA-256 it checks, and
// from the log. After an error, only Close may be called.
//
// Errors: those of Reader.FromBase, Base.Select, logread.Log.Read and the disk; command.ErrBadEffect.
func (l *KeyList) Add(ctx context.Context, r Reader, q KeyQuery) error {
	s := &keySearch{KeyQuery: q, list: l, reader: r, meter: newMeter(q.Progress)}
	if q.Flush != nil {
		if err := s.attempt(ctx, nil, q.Flush); !errors.Is(err, errNeedsEarlierData) {
			return err
		}
	}
	return r.FromBase(ctx, q.Seq, func(base *Base) error { return s.attempt(ctx, base, nil) })
}

// keySearch is one call of KeyList.Add.
type keySearch struct {
	KeyQuery
	list   *KeyList
	reader Reader
	meter  *meter
}

// attempt adds the notes, beginning with a snapshot, with a flush, or else with the start of the log.
func (s *keySearch) attempt(ctx context.Context, base *Base, flush *Flush) error {
	l := s.list
	l.counts = append(l.counts, 0)
	selection := merge.NewSelection(s.Want, s.add, l.budget)
	again, err := s.merge(ctx, base, flush, selection)
	switch {
	case again && flush != nil && !flush.All:
		err = errNeedsEarlierData
	case again:
		_, err = s.merge(ctx, base, flush, selection)
	}
	if err != nil {
		l.counts[len(l.counts)-1] = 0
	}
	return err
}

func (s *keySearch) add(db int, ref keyspace.Ref) (err error) {
	l := s.list
	attempt := len(l.counts) - 1
	l.value, err = s.Note(binary.AppendUvarint(l.value[:0], uint64(attempt)), db, ref)
	if err != nil {
		return err
	}
	l.key = append(binary.BigEndian.AppendUint32(l.key[:0], uint32(db)), ref.Key()...)
	l.counts[attempt]++
	return l.notes.Add(l.key, l.value)
}

// merge runs one merge. again says that it has added nothing, and must be repeated with the widened selection.
func (s *keySearch) merge(ctx context.Context, base *Base, flush *Flush, selection *merge.Selection) (again bool, err error) {
	repo, shard, budget := s.reader.Repo, s.reader.Source.Shard, s.list.budget
	state := keyspace.New(repo.o.Keyspace)
	defer state.Close()
	o := merge.Options{
		State: state, Table: table(), Dir: s.list.space.Spools(ctx), Budget: budget, Selection: selection, Progress: s.meter.steps,
		HasMemory: func(bytes int64) bool { return bytes <= linkedBudgets*budget },
	}
	log := repo.shardLog(shard, s.reader.Source.Head).entries()
	log.Keys = repo.o.Keys.Shard(shard)
	var from wal.Position
	switch {
	case base != nil:
		from, o.Base.Keys = base.Position(), base.shard.Keys
	case flush != nil:
		if from, err = log.Position(ctx, flush.Seq-1); err != nil {
			return false, err
		}
	}
	m := merge.New(o)
	defer m.Close()

	if err := s.readLog(ctx, log, from, flush, m); err != nil {
		return false, err
	}
	if selection.Widen() {
		return true, nil
	}
	if base != nil {
		err := base.open(ctx, s.meter, func(content io.Reader, want *Shard) error { return streamFile(content, want, state, m.Base) })
		if err != nil {
			return false, err
		}
	}
	s.meter.phase(Progress{Phase: PhaseMerge, Shard: shard})
	_, err = m.Finish(ctx) // its result is empty
	if err != nil && base != nil && ctx.Err() == nil {
		// The snapshot's values are decoded only now, so it may be the cause of any error.
		if cause := (builder{repo: repo, dir: s.list.space.dir}).inspect(ctx, base.candidate); base.isCause(cause) {
			return false, cause
		}
	}
	return false, err
}

// readLog gives m the effects after a position and a flush, up to the query's point.
func (s *keySearch) readLog(ctx context.Context, log *logread.Log, from wal.Position, flush *Flush, m *merge.Merge) error {
	last := s.Seq + uint64(min(s.Units, 1))
	s.meter.phase(Progress{Phase: PhaseReplay, Shard: s.reader.Source.Shard, TotalEntries: seqRange(from, last)})
	end, err := log.Read(ctx, from, last, func(e *wal.Entry, _ logread.Place) error {
		s.meter.entry()
		index := -1
		return logslice.Effects(e, func(unit int, f wal.Effect) error {
			index++
			if e.Seq > s.Seq && unit >= s.Units || flush != nil && e.Seq == flush.Seq && index <= flush.Effect {
				return nil
			}
			return m.Log(e.Seq, []wal.Effect{f})
		})
	})
	if err == nil && end.Seq != last {
		err = fmt.Errorf("%w: shard %d ends at entry %d, but entry %d was requested", ErrBeyondLog, s.reader.Source.Shard, end.Seq, last)
	}
	return err
}
