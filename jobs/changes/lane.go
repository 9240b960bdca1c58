package changes

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
)

// lane runs one shard's reader for a merge, and is its receiver. It sends whole entries.
type lane struct {
	*shardReader
	from  vector // the start of all shards
	sent  *frontier
	steps chan<- step

	pending []Change  // of the entry that is being read
	owned   *slot.Set // as far as the log was read; nil: not known yet
}

// run sends the shard's entries. With Options.Once it ends early at an entry that depends on one beyond the stream's end.
func (l *lane) run(ctx context.Context) error {
	if l.o.Once {
		defer l.sent.end(l.entry.Number)
	}
	if err := l.sendAll(ctx); !errors.Is(err, errStop) {
		return err
	}
	return nil
}

func (l *lane) sendAll(ctx context.Context) (err error) {
	l.o.Progress = func(string) {} // the caller's is for one goroutine
	if !l.opened && !l.o.Once {
		err = l.retry(ctx, l.openAndLoad)
	}
	if err != nil || !l.opened {
		return err
	}
	if l.sent.advance(l.entry.Number, l.base); l.finished {
		return nil
	}
	for shard, at := range l.from { // the entry that the stream starts in is completed first
		if at.Done > 0 && shard != l.entry.Number {
			if err := l.sent.await(ctx, shard, at.Entry); err != nil {
				return err
			}
		}
	}
	for {
		if err := l.readLog(ctx); !errors.Is(err, etcdfence.ErrNotInitialized) || !l.relocate(ctx) {
			return err
		}
	}
}

func (l *lane) openAndLoad(ctx context.Context) error {
	l.release() // of an earlier attempt
	if err := l.open(ctx, true); err != nil {
		return err
	}
	if err := l.stage(ctx, false); err != nil {
		return err
	}
	return l.load(ctx, false)
}

// relocate looks up the shard's etcd again, and reports whether the log is there. Retiring an etcd moves the logs of
// its removed shards.
func (l *lane) relocate(ctx context.Context) bool {
	now := l.source.cluster.Shard(l.entry.Number)
	if st, err := now.Fence.State(ctx); err != nil || !st.Initialized {
		return false
	}
	l.log = shardLog{now}
	return true
}

// readLog sends the entries after the base.
func (l *lane) readLog(ctx context.Context) error {
	read := func(ctx context.Context) error {
		l.pending = nil
		return l.read(ctx, l)
	}
	if l.follows() { // which waits out outages itself
		return read(ctx)
	}
	if err := l.retry(ctx, read); err != nil || l.o.Once {
		return err
	}
	return l.idle(ctx)
}

func (l *lane) send(ctx context.Context, s step) error {
	select {
	case l.steps <- s:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *lane) idle(ctx context.Context) error { return l.send(ctx, step{idle: true}) }

func (l *lane) add(ctx context.Context, c Change) error {
	if len(c.Effects) == 0 {
		return nil
	}
	c.Shard = new(l.entry.Number)
	l.pending = append(l.pending, c)
	return l.limitFlushes(ctx, c.Effects)
}

func (l *lane) endEntry(ctx context.Context, at wal.Position) error {
	if err := l.send(ctx, step{shard: l.entry.Number, changes: l.pending, end: Position{Entry: at}}); err != nil {
		return err
	}
	l.pending = nil
	l.sent.advance(l.entry.Number, at)
	return nil
}

// ownership notes the state that a unit logs. If the shard acquires slots in it, it waits for the previous owner's
// changes of them: the move's position includes the fence, and a write after the fence would have aborted the move.
func (l *lane) ownership(ctx context.Context, seq uint64, st *migration.State) error {
	owned := st.Owned()
	l.owned = &owned
	for _, m := range st.Moves() {
		if m.Phase != migration.Acquired || m.Since != st.Version() || seq == l.start.Entry.Seq {
			continue
		}
		if err := l.idle(ctx); err != nil {
			return err
		}
		if err := l.sent.await(ctx, m.Source, wal.Position(m.Position)); err != nil {
			return err
		}
	}
	return nil
}

// limitFlushes sets Effect.Slots.
func (l *lane) limitFlushes(ctx context.Context, effects []Effect) error {
	for i, f := range effects {
		if len(f.Keys) > 0 || !command.ChangesDatabases([][]byte{f.Command[0]}) {
			continue
		}
		if l.owned == nil {
			if err := l.retry(ctx, l.findOwned); err != nil {
				return err
			}
		}
		effects[i].Slots = l.owned
	}
	return nil
}

func (l *lane) findOwned(ctx context.Context) error {
	published, err := l.log.Fence.OwnSlots(ctx)
	if err != nil {
		return err
	}
	owned, err := l.log.ownedAt(ctx, l.base, publishedSlots(&l.entry, published))
	if err == nil {
		l.owned = &owned
	}
	return err
}
