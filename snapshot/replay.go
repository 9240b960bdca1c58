package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// replay is a shard's data at a place in its log, on the way to a later one.
type replay struct {
	ks        *keyspace.Keyspace
	keys      *merge.Keys // further keys, which a builder has left on disk
	apply     func(unit []wal.Effect) error
	pos       wal.Position
	entryTime int64 // of the entry at pos, Unix milliseconds
	level     int   // that its reader must know: the highest of what it was made from
	from      string
	base      *candidate         // nil: the start of the log
	reader    *keyring.Reader    // of the entries so far
	applied   func(e *wal.Entry) // told of every entry
	took      time.Duration      // to execute them
	largest   int                // payload among them
	ending    *wal.Entry         // the last one of wal.KindLogEnded

	short     bool   // broken.ShortSnapshot: the last effects are left out
	unapplied []byte // these

	unaccepted []*keyspace.IndexDefinition // among those that dropIndexCopies has removed
}

func newReplay(c keyspace.Config) *replay {
	ks := keyspace.New(c)
	ks.SetTime(time.Now().UnixMilli()) // all that is loaded counts as used now
	return &replay{ks: ks, keys: new(merge.Keys), level: level.First, apply: newReplayer(ks).Apply, applied: func(*wal.Entry) {}}
}

// startAt takes the position of a snapshot, or of the start of the log for nil.
func (r *replay) startAt(c *candidate) {
	if r.base = c; c == nil {
		r.from = "the start of the log"
		return
	}
	r.from, r.level = "snapshot "+c.manifest.Name, level.OfEngine(c.shard.Engine)
	r.pos, r.entryTime = wal.Position(c.shard.Position), unixMilli(c.shard.EntryTime)
}

// close gives the data's memory back at once: the next shard's is as large.
func (r *replay) close() {
	r.ks.Close()
	r.keys.Close()
	r.apply = nil
}

func newReplayer(ks *keyspace.Keyspace) *command.Replayer {
	return command.NewReplayer(table(), ks, nil)
}

// entry applies the entry that follows pos.
func (r *replay) entry(e *wal.Entry) error {
	if err := r.pos.Check(e); err != nil {
		return err
	}
	switch e.Kind {
	case wal.KindEffects:
		payload := e.Payload
		if r.short {
			payload, r.unapplied = r.unapplied, payload
		}
		began := time.Now()
		if err := wal.EachUnit(payload, r.apply); err != nil {
			return fmt.Errorf("apply entry %d: %w", e.Seq, err)
		}
		r.took += time.Since(began)
		r.largest = max(r.largest, len(payload))
	case wal.KindEpochOpened:
	case wal.KindLogEnded:
		r.ending = e
	default:
		return newer("entry %d is of kind %v, which this redoubt does not support", e.Seq, e.Kind)
	}
	r.pos = e.Position()
	r.entryTime = e.Time
	r.level = max(r.level, e.Level)
	r.applied(e)
	return nil
}

// shardLog is all of a shard's log that is kept.
type shardLog struct {
	repo     *Repo
	shard    int
	segments *s3segments.Shard
	head     Head // nil: etcd is not asked
}

func (r *Repo) shardLog(shard int, head Head) *shardLog {
	segments := s3segments.NewShard(r.store, shard)
	if r.o.Prefetch > 0 {
		segments = segments.WithPrefetch(r.o.Prefetch)
	}
	return &shardLog{repo: r, shard: shard, segments: segments, head: head}
}

// entries reads the log as it is stored.
func (l *shardLog) entries() *logread.Log { return &logread.Log{Segments: l.segments, Head: l.head} }

// into decrypts entries and applies them to st.
func (l *shardLog) into(ctx context.Context, st *replay) func(*wal.Entry) error {
	if st.reader == nil {
		st.reader = l.repo.o.Keys.Shard(l.shard).Reader()
	}
	return func(stored *wal.Entry) error {
		e, err := st.reader.Open(ctx, stored)
		if err != nil {
			return err
		}
		return st.entry(e)
	}
}

// maxTurns bounds how often a reader is sent from the head to segments and back
// without getting on.
const maxTurns = logread.MaxTurns

// advance applies entries up to and with seq upTo: from segments as far as the
// log is sealed, then from the head. When the head is trimmed meanwhile, the
// entries are in segments by then.
//
// Errors: ErrBeyondLog, *HistoryError, s3segments.ErrMissing, and what is wrong with
// an entry. The replay is of no use after an error.
func (l *shardLog) advance(ctx context.Context, st *replay, upTo uint64) error {
	apply := l.into(ctx, st)
	_, err := l.entries().Read(ctx, st.pos, upTo, func(e *wal.Entry, _ logread.Place) error { return apply(e) })
	switch {
	case err != nil:
		return fmt.Errorf("shard %d, after %v: %w", l.shard, st.pos, asHistoryError(err))
	case st.pos.Seq < upTo:
		return fmt.Errorf("%w: shard %d ends at entry %d, but entry %d was requested", ErrBeyondLog, l.shard, st.pos.Seq, upTo)
	}
	return nil
}

func (l *shardLog) readSegments(ctx context.Context, st *replay, to uint64) error {
	_, err := l.segments.Read(ctx, st.pos, to, l.into(ctx, st))
	if err == nil && st.pos.Seq != to {
		err = fmt.Errorf("%w: segments end at entry %d, but entry %d was requested", ErrBeyondLog, st.pos.Seq, to)
	}
	return err
}

// onLog refuses a position that the log known to etcd cannot contain.
func (l *shardLog) onLog(p wal.Position, s etcdfence.State) error {
	return asHistoryError(logread.OnLog(p, s))
}

// asHistoryError says what it means that a position from object storage is off the log. Other errors stay.
func asHistoryError(err error) error {
	var off *logread.OffLogError
	switch {
	case !errors.As(err, &off):
		return err
	case off.Ahead():
		return &HistoryError{ErrEtcdBehind, fmt.Sprintf("object storage has the log up to %v, etcd only up to entry %d", off.Position, off.Tail)}
	}
	return &HistoryError{ErrForked, fmt.Sprintf("object storage has %v, but etcd has %v", off.Position, off.Sealed)}
}
