package changes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// shardReader reads one shard's log for a merge.
type shardReader struct {
	m        *merge
	entry    etcdfence.ShardEntry
	stream   *Stream // of the shard alone; its base moves with the reading
	opened   bool
	finished bool      // the shard was removed, and its log has been read to the end
	owned    *slot.Set // at the stream's base; nil: not known yet
}

func (m *merge) newReader(entry etcdfence.ShardEntry) *shardReader {
	r := &shardReader{m: m, entry: entry, stream: &Stream{source: m.source.on(entry.Number), o: m.o, filter: newFilter(m.o), start: m.from[entry.Number]}}
	m.readers[entry.Number] = r
	return r
}

// open checks the shard's start, and loads its data if the stream keeps it.
func (r *shardReader) open(ctx context.Context) error {
	s, removed := r.stream, r.entry.State == etcdfence.Removed
	source, err := r.m.source.of(ctx, &r.entry)
	if err != nil {
		return err
	}
	s.source = source
	state, err := source.log.State(ctx)
	if err != nil {
		return err
	}
	// A removed shard's last entries may have been lost with an etcd. They changed no key: its last release was sealed.
	if s.base = s.start.Entry; !removed || s.base.Seq <= state.Tail {
		if s.base, err = source.verify(ctx, s.start); err != nil {
			return err
		}
	}
	s.tail, r.finished = state.Tail, removed && s.base.Seq >= state.Tail
	if s.o.keepsData() && !r.finished {
		if err := s.load(ctx); err != nil {
			return err
		}
	}
	r.opened = true
	r.m.sent.advance(r.entry.Number, s.base)
	return nil
}

func isGone(err error) bool {
	return errors.Is(err, s3segments.ErrMissing) || errors.Is(err, s3segments.ErrNotFound)
}

// explain names the shard in an error.
func (r *shardReader) explain(err error) error {
	if isGone(err) {
		err = fmt.Errorf("%w: start over with a snapshot; raise --log-retention on the nodes to keep more (%w)", ErrGone, err)
	}
	return fmt.Errorf("shard %d: %w", r.entry.Number, err)
}

// retry waits out outages, and the start of a new shard's nodes.
func (r *shardReader) retry(ctx context.Context, try func(context.Context) error) error {
	for wait := (backoff.Backoff{Most: 10 * time.Second}); ; {
		err := try(ctx)
		starting := errors.Is(err, etcdfence.ErrNotInitialized) && r.stream.start == Position{}
		if err == nil || r.m.o.Once || ctx.Err() != nil || isGone(err) || errors.Is(err, ErrOtherLog) || errors.Is(err, command.ErrBadEffect) || logread.Lasting(err) && !starting {
			return err
		}
		r.stream.source.log.Logger.Warn("cannot read a shard, retrying", "shard", r.entry.Number, "err", err)
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return err
		}
	}
}

// run sends the shard's entries. With Options.Once it ends early at an entry that depends on one beyond the stream's end.
func (r *shardReader) run(ctx context.Context) error {
	if r.m.o.Once {
		defer r.m.sent.end(r.entry.Number)
	}
	if err := r.read(ctx); err != nil && !errors.Is(err, errStop) {
		return r.explain(err)
	}
	return nil
}

func (r *shardReader) read(ctx context.Context) (err error) {
	if !r.opened && !r.m.o.Once {
		r.stream.o.Progress = func(string) {} // the caller's is for one goroutine
		err = r.retry(ctx, r.open)
	}
	if !r.opened || r.finished {
		return err
	}
	for shard, at := range r.m.from { // the entry that the stream starts in is completed first
		if at.Done > 0 && shard != r.entry.Number {
			if err := r.m.sent.await(ctx, shard, at.Entry); err != nil {
				return err
			}
		}
	}
	for {
		if err := r.readLog(ctx); !errors.Is(err, etcdfence.ErrNotInitialized) || !r.relocate(ctx) {
			return err
		}
	}
}

// relocate looks up the shard's etcd again, and reports whether the log is there. Retiring an etcd moves the logs of
// its removed shards.
func (r *shardReader) relocate(ctx context.Context) bool {
	now := r.m.source.on(r.entry.Number)
	if st, err := now.fence.State(ctx); err != nil || !st.Initialized {
		return false
	}
	r.stream.source = now
	return true
}

// readLog sends the entries after the stream's base.
func (r *shardReader) readLog(ctx context.Context) (err error) {
	s := r.stream
	entry := func(e *wal.Entry, _ logread.Place) error { return r.take(ctx, e) }
	if _, watched := s.source.log.Head.(logread.Watched); s.o.Once || !watched {
		err = r.retry(ctx, func(ctx context.Context) error {
			_, err := s.source.log.Read(ctx, s.base, s.tail, entry)
			return err
		})
		if err != nil || s.o.Once {
			return err
		}
		return r.send(ctx, step{idle: true})
	}
	return s.source.log.Follow(ctx, s.base, entry, func() error { return r.send(ctx, step{idle: true}) })
}

func (r *shardReader) send(ctx context.Context, s step) error {
	select {
	case r.m.steps <- s:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// take sends the changes of the shard's next entry.
func (r *shardReader) take(ctx context.Context, e *wal.Entry) error {
	s, shard := r.stream, r.entry.Number
	next := step{shard: shard, end: Position{Entry: e.Position()}}
	err := eachUnit(e, func(u unit) error {
		if err := r.followOwnership(ctx, u); err != nil {
			return err
		}
		c, err := s.change(u)
		if err != nil || len(c.Effects) == 0 || u.after.Compare(s.start) <= 0 {
			return err
		}
		c.Shard = &shard
		next.changes = append(next.changes, c)
		return r.limitFlushes(ctx, c.Effects)
	})
	if err == nil {
		err = r.send(ctx, next)
	}
	if err == nil {
		s.base = e.Position()
		r.m.sent.advance(shard, s.base)
	}
	return err
}

// followOwnership notes the state that a unit logs. If the shard acquires slots in it, it waits for the previous owner's
// changes of them: the move's position includes the fence, and a write after the fence would have aborted the move.
func (r *shardReader) followOwnership(ctx context.Context, u unit) error {
	for _, f := range u.effects {
		st := command.LoggedOwnership(f.Args)
		if st == nil {
			continue
		}
		owned := st.Owned()
		r.owned = &owned
		for _, m := range st.Moves() {
			if m.Phase != migration.Acquired || m.Since != st.Version() || u.entry.Seq == r.stream.start.Entry.Seq {
				continue
			}
			if err := r.send(ctx, step{idle: true}); err != nil {
				return err
			}
			if err := r.m.sent.await(ctx, m.Source, wal.Position(m.Position)); err != nil {
				return err
			}
		}
	}
	return nil
}

// limitFlushes sets Effect.Slots.
func (r *shardReader) limitFlushes(ctx context.Context, effects []Effect) error {
	for i, f := range effects {
		if len(f.Keys) > 0 || !command.ChangesDatabases([][]byte{f.Command[0]}) {
			continue
		}
		if r.owned == nil {
			if err := r.retry(ctx, r.findOwned); err != nil {
				return err
			}
		}
		effects[i].Slots = r.owned
	}
	return nil
}

func (r *shardReader) findOwned(ctx context.Context) error {
	source := r.stream.source
	published, err := source.fence.OwnSlots(ctx)
	if err != nil {
		return err
	}
	owned, err := source.ownedAt(ctx, r.stream.base, publishedSlots(&r.entry, published))
	if err == nil {
		r.owned = &owned
	}
	return err
}
