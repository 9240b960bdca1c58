package logread

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

// Watched is a Head that tells of new entries. *etcdfence.Shard is one.
type Watched interface {
	Follow(ctx context.Context, applied wal.Position, h etcdfence.Handler) error
}

// What may wait for a reader. etcd's client would keep all that a watch brings, without a bound.
const (
	queuedEntries = 4096
	queuedBytes   = 16 << 20
)

// errBehind ends the watch of a reader that does not keep up.
var errBehind = errors.New("the reader is behind")

// Follow is Read without an end, of a Head that is Watched. caughtUp is called whenever all that is known was
// delivered. Both functions run on the caller's goroutine and may take any time: a reader that falls behind gives up
// its watch and reads on from storage. Outages of etcd, object storage and KMS are waited out.
func (l *Log) Follow(ctx context.Context, pos wal.Position, fn Func, caughtUp func() error) error {
	head, ok := l.Head.(Watched)
	if !ok {
		return errors.New("the log cannot be followed without etcd")
	}
	var refused error
	wait := backoff.Backoff{Most: 10 * time.Second}
	take := l.decrypting(ctx, func(e *wal.Entry, in Place) error {
		wait.Reset()
		refused = fn(e, in)
		return refused
	})
	idle := func() error {
		refused = caughtUp()
		return refused
	}
	for {
		var err error
		if pos, err = l.read(ctx, pos, math.MaxUint64, take); err == nil {
			pos, err = watch(ctx, head, pos, take, idle)
			if refused == nil && (errors.Is(err, errBehind) || errors.Is(err, etcdfence.ErrTrimmed)) {
				continue
			}
		}
		switch {
		case refused != nil:
			return refused
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case Lasting(err):
			return err
		case l.Logger != nil:
			l.Logger.Warn("cannot read the log, retrying", "after", pos.Seq, "err", err)
		}
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return err
		}
	}
}

// Lasting reports whether an error of reading a log will not go away by waiting.
func Lasting(err error) bool {
	if s3segments.Classify(err) == s3segments.FaultUnreadable {
		return false
	}
	return s3segments.MissingOrDamaged(err) || slices.ContainsFunc([]error{
		s3segments.ErrMissing, etcdfence.ErrDiverged, etcdfence.ErrNotInitialized, etcdfence.ErrTrimmed,
		wal.ErrCorrupt, wal.ErrChain, wal.ErrGap, wal.ErrEpoch, wal.ErrNewerFormat,
		keyring.ErrLost, masterkey.ErrMissing, masterkey.ErrRefused,
	}, func(kind error) bool { return errors.Is(err, kind) })
}

// watch delivers what one watch brings, and returns why it has ended.
func watch(ctx context.Context, head Watched, from wal.Position, fn Func, caughtUp func() error) (wal.Position, error) {
	ctx, cancel := context.WithCancel(ctx)
	q := &queue{entries: make(chan *wal.Entry, queuedEntries)}
	var ended error
	go func() {
		defer close(q.entries)
		ended = head.Follow(ctx, from, q)
	}()
	defer func() {
		cancel()
		for range q.entries { // until the goroutine has ended
		}
	}()
	for pos := from; ; {
		if len(q.entries) == 0 {
			if err := caughtUp(); err != nil {
				return pos, err
			}
		}
		e, ok := <-q.entries
		if !ok {
			return pos, ended
		}
		q.bytes.Add(-int64(len(e.Payload)))
		if err := fn(e, InHead); err != nil {
			return pos, err
		}
		pos = e.Position()
	}
}

// queue is an etcdfence.Handler that never waits.
type queue struct {
	entries chan *wal.Entry
	bytes   atomic.Int64
}

func (q *queue) Entry(e *wal.Entry) error {
	if q.bytes.Load() > queuedBytes || len(q.entries) == cap(q.entries) {
		return errBehind
	}
	q.bytes.Add(int64(len(e.Payload)))
	q.entries <- e
	return nil
}

func (*queue) Leader(*etcdfence.Leader) {}

func (*queue) CaughtUp(uint64) {}
