// Package logread reads a shard's committed entries wherever they are, while the log is being written, sealed and
// trimmed: from segments as far as it is sealed, then from the head in etcd. It asks no node and writes nothing.
//
// The one cursor is a wal.Position. Every entry is checked to continue the one before, the first to continue the
// position given, so a reader gets each entry of one history once and in order, or an error.
//
// A reader fetches up to 256 segments at once, within 64 MiB. Readers do not hold back log clean-up.
//
// A point in time ends at the last entry stamped before it. An entry is stamped after its commands have
// arrived and before any is answered, so no acknowledged write is missing, even if a clock has stepped back.
// Segments carry their timestamps in their metadata.
package logread

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

// Head is the part of a log that is not sealed. *etcdfence.Shard is one, and documents the methods.
type Head interface {
	State(ctx context.Context) (etcdfence.State, error)
	ReadHead(ctx context.Context, from, to uint64, fn func(e *wal.Entry, stored int) error) error
}

// Log is a shard's log. It is safe for concurrent use and owns no goroutine beyond its calls.
type Log struct {
	Segments *s3segments.Shard
	Head     Head          // nil: the log is what segments hold
	Keys     *keyring.Ring // nil: entries are delivered as they are stored
	Logger   *slog.Logger  // is told of outages that Follow waits out; may be nil
}

// Place is where an entry was read from.
type Place string

// The places of the log.
const (
	InSegment Place = "segment"
	InHead    Place = "head"
)

// Func takes an entry, which it may keep and must not change. Its error ends the reading.
type Func func(e *wal.Entry, in Place) error

// MaxTurns bounds how often a reader is sent from the head to segments and back without getting on.
const MaxTurns = 10

// ErrBeyond is the error for an entry that the log does not have yet.
var ErrBeyond = errors.New("beyond the end of the log")

// OffLogError is a position that the log known to etcd cannot contain. It is an etcdfence.ErrDiverged.
type OffLogError struct {
	Position wal.Position
	Sealed   wal.Position
	Tail     uint64
}

// Ahead tells that the log ends before the position; otherwise it has another entry there.
func (e *OffLogError) Ahead() bool { return e.Position.Seq > e.Tail }

func (e *OffLogError) Error() string {
	if e.Ahead() {
		return fmt.Sprintf("%v is not in this log, which ends at entry %d", e.Position, e.Tail)
	}
	return fmt.Sprintf("%v is not in this log, which has %v", e.Position, e.Sealed)
}

// Unwrap returns etcdfence.ErrDiverged.
func (e *OffLogError) Unwrap() error { return etcdfence.ErrDiverged }

// OnLog returns an *OffLogError for a position that a state rules out.
func OnLog(p wal.Position, s etcdfence.State) error {
	if p.Seq > s.Tail || p.Seq == s.Sealed.Seq && p != s.Sealed.Position() {
		return &OffLogError{Position: p, Sealed: s.Sealed.Position(), Tail: s.Tail}
	}
	return nil
}

// State says how far the log is sealed and where it ends. Error: etcdfence.ErrNotInitialized.
func (l *Log) State(ctx context.Context) (etcdfence.State, error) {
	if l.Head == nil {
		return l.stateOfSegments(ctx)
	}
	st, err := l.Head.State(ctx)
	if err == nil && !st.Initialized {
		err = etcdfence.ErrNotInitialized
	}
	return st, err
}

// Read calls fn for the entries after from up to and with to, and returns the position after the last one that fn
// took. It ends early, without an error, where the log ends.
//
// Errors: *OffLogError; those of State, s3segments.Shard.Read, wal.Position.Check and keyring.Reader.Open; that of fn.
func (l *Log) Read(ctx context.Context, from wal.Position, to uint64, fn Func) (wal.Position, error) {
	return l.read(ctx, from, to, l.decrypting(ctx, fn))
}

// decrypting is fn for one run of entries as they are stored.
func (l *Log) decrypting(ctx context.Context, fn Func) Func {
	if l.Keys == nil {
		return fn
	}
	keys := l.Keys.Reader()
	return func(stored *wal.Entry, in Place) error {
		e, err := keys.Open(ctx, stored)
		if err != nil {
			return err
		}
		return fn(e, in)
	}
}

// read is Read without decrypting. What is trimmed from the head under it is in segments by then.
func (l *Log) read(ctx context.Context, pos wal.Position, to uint64, fn Func) (wal.Position, error) {
	for turns := 0; ; turns++ {
		next, err := l.turn(ctx, pos, to, fn)
		switch {
		case !errors.Is(err, etcdfence.ErrTrimmed):
			return next, err
		case next.Seq > pos.Seq:
			pos, turns = next, 0
		case turns == MaxTurns:
			return pos, fmt.Errorf("entry %d is neither in the head nor in segments: %w", pos.Seq+1, err)
		}
	}
}

// turn reads segments as far as they are known to go, then the head.
func (l *Log) turn(ctx context.Context, pos wal.Position, to uint64, fn Func) (wal.Position, error) {
	st, err := l.State(ctx)
	if err != nil {
		return pos, err
	}
	pos, err = l.Segments.Read(ctx, pos, min(to, st.Sealed.Seq), func(e *wal.Entry) error { return fn(e, InSegment) })
	if err == nil {
		err = OnLog(pos, st)
	}
	if err != nil || pos.Seq >= to || l.Head == nil {
		return pos, err
	}
	err = l.Head.ReadHead(ctx, pos.Seq+1, to, func(e *wal.Entry, _ int) error {
		if err := pos.Check(e); err != nil {
			return fmt.Errorf("head: %w", err)
		}
		if err := fn(e, InHead); err != nil {
			return err
		}
		pos = e.Position()
		return nil
	})
	return pos, err
}

// Position is the place in the log after entry seq. Errors: ErrBeyond; s3segments.ErrMissing when the entry after it
// is not kept.
func (l *Log) Position(ctx context.Context, seq uint64) (wal.Position, error) {
	for turns := 0; ; turns++ {
		st, err := l.State(ctx)
		switch {
		case err != nil:
			return wal.Position{}, err
		case seq == st.Sealed.Seq:
			return st.Sealed.Position(), nil
		case seq < st.Sealed.Seq:
			return l.sealedPosition(ctx, seq)
		case seq > st.Tail:
			return wal.Position{}, fmt.Errorf("entry %d is %w, which ends at entry %d", seq, ErrBeyond, st.Tail)
		}
		var pos wal.Position
		err = l.Head.ReadHead(ctx, seq, seq, func(e *wal.Entry, _ int) error {
			pos = e.Position()
			return nil
		})
		if !errors.Is(err, etcdfence.ErrTrimmed) || turns == MaxTurns {
			return pos, err
		}
	}
}
