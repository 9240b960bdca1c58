package changes

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// shardReader turns one shard's log into changes, with positions in that log. It belongs to one goroutine at a time.
type shardReader struct {
	source *Source
	entry  etcdfence.ShardEntry
	o      Options
	filter filter
	start  Position

	log      shardLog
	opened   bool
	finished bool               // the shard was removed, and the start is at the end of its log
	base     wal.Position       // of the last entry that was read or left out
	tail     uint64             // when it was opened
	data     *keyspace.Keyspace // at base; nil unless it is needed
	replay   *command.Replayer
}

// receiver takes what a shardReader reads. An error ends the reading.
type receiver interface {
	// ownership is called for each state that a unit of entry seq logs, before the unit is applied.
	ownership(ctx context.Context, seq uint64, st *migration.State) error
	// add takes each unit after the start. It has no effects if the options want none of them.
	add(ctx context.Context, c Change) error
	endEntry(ctx context.Context, at wal.Position) error
	// idle is called when the log has nothing more for now.
	idle(ctx context.Context) error
}

// open finds the end of the log, and loads the data if the options keep it. With verify, it checks the start against the log.
func (r *shardReader) open(ctx context.Context, verify bool) (err error) {
	if r.log, err = r.source.logOf(ctx, &r.entry); err != nil {
		return err
	}
	state, err := r.log.Log.State(ctx)
	if err != nil {
		return err
	}
	// A removed shard's last entries may have been lost with an etcd. They changed no key: its last release was sealed.
	removed := r.entry.State == etcdfence.Removed
	if r.base = r.start.Entry; verify && (!removed || r.base.Seq <= state.Tail) {
		if r.base, err = r.log.verify(ctx, r.start); err != nil {
			return err
		}
	}
	r.tail, r.finished = state.Tail, removed && r.base.Seq >= state.Tail
	// Only a standalone shard's start is within a snapshot. Several shards are loaded for one in turn, to save memory.
	if (r.o.keepsData() || r.start.Snapshot) && !r.finished {
		err = r.load(ctx)
	}
	r.opened = err == nil
	return err
}

// load reads the data at the base, unless the reader has it.
func (r *shardReader) load(ctx context.Context) error {
	if r.data != nil {
		return nil
	}
	r.o.Progress(fmt.Sprintf("loading the data as of entry %d", r.base.Seq))
	loaded, err := r.log.Load(ctx, r.base.Seq)
	if err != nil {
		return err
	}
	if loaded.Position != r.base {
		loaded.Keyspace.Close()
		return fmt.Errorf("the snapshot at %v is %w, which has %v: see `redoubt wal verify`", loaded.Position, ErrOtherLog, r.base)
	}
	r.data, r.replay = loaded.Keyspace, command.NewReplayer(table(), loaded.Keyspace, nil)
	return nil
}

// release frees the data.
func (r *shardReader) release() {
	if r.data != nil {
		r.data.Close()
		r.data, r.replay = nil, nil
	}
}

// follows reports whether read waits for new entries. Otherwise it ends at the tail.
func (r *shardReader) follows() bool {
	_, watched := r.log.Log.Head.(logread.Watched)
	return watched && !r.o.Once
}

// read passes the entries after the base to a receiver.
func (r *shardReader) read(ctx context.Context, to receiver) error {
	entry := func(e *wal.Entry, _ logread.Place) error {
		err := eachUnit(e, func(u unit) error { return r.unit(ctx, u, to) })
		if err == nil {
			r.base = e.Position()
			err = to.endEntry(ctx, r.base)
		}
		return err
	}
	if r.follows() {
		return r.log.Log.Follow(ctx, r.base, entry, func() error { return to.idle(ctx) })
	}
	_, err := r.log.Log.Read(ctx, r.base, r.tail, entry)
	return err
}

func (r *shardReader) unit(ctx context.Context, u unit, to receiver) error {
	for _, f := range u.effects {
		if st := command.LoggedOwnership(f.Args); st != nil {
			if err := to.ownership(ctx, u.entry.Seq, st); err != nil {
				return err
			}
		}
	}
	c, err := r.change(u)
	if err != nil || u.after.Compare(r.start) <= 0 {
		return err
	}
	return to.add(ctx, c)
}

// change returns what the options want of a unit, and applies it to the data if they keep it.
func (r *shardReader) change(u unit) (Change, error) {
	switch {
	case r.o.Values:
		return r.apply(u)
	case r.o.Deltas:
		return differ{r.data, r.replay, r.filter}.change(u)
	}
	return r.filter.change(u, nil)
}

// apply changes the data by a unit, and returns its change with values.
func (r *shardReader) apply(u unit) (Change, error) {
	type name struct {
		db  int
		key string
	}
	var values []Value
	places := map[name]int{}
	c, err := r.filter.change(u, func(k changedKey) {
		if i, seen := places[name{k.DB, string(k.Key)}]; seen {
			values[i].Effect = k.effect
			return
		}
		places[name{k.DB, string(k.Key)}] = len(values)
		values = append(values, Value{DB: k.DB, Key: k.Key, Effect: k.effect})
	})
	if err != nil {
		return c, err
	}
	if err := r.replay.Apply(u.effects); err != nil {
		return c, fmt.Errorf("apply entry %d: %w", c.Seq, err)
	}
	for i := range values {
		values[i].fill(r.data, r.o.MaxValue)
	}
	c.Values = values
	return c, nil
}
