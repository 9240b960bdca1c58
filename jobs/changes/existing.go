package changes

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// existing delivers what is left of the snapshot, shard by shard: libraries by name, then keys by database and name.
// A position counts in this order, wanted or not, so the order must stay the same in later versions. Every shard has the
// libraries, so they are taken from the first that owns slots.
func (s *Stream) existing(ctx context.Context, out *batcher) error {
	cursor, libraries := &snapshotCursor{at: s.start, done: s.start.Done}, true
	cursor.at.Done = 0
	for _, shard := range slices.Sorted(maps.Keys(s.from)) {
		r := s.readers[shard]
		if !r.inSnapshot() {
			continue
		}
		if err := r.stage(ctx, true); err != nil {
			return s.explain(ctx, r, err, true)
		}
		if s.layout.Sharded() {
			cursor.shard = &shard
		}
		if st := r.staged.ownership; st == nil || !st.Owned().Empty() {
			if err := r.addExisting(ctx, out, cursor, libraries); err != nil {
				return err
			}
			libraries = false
		}
		r.unstage()
	}
	s.snapshotWork.release()
	out.To = Position{Entry: s.start.Entry, Shards: s.start.Shards}
	return out.flush()
}

// snapshotCursor counts the libraries and keys of a snapshot, which may have several shards.
type snapshotCursor struct {
	at    Position
	done  int  // in earlier runs
	shard *int // for Change.Shard
}

// addExisting adds the staged data of the reader's shard.
func (r *shardReader) addExisting(ctx context.Context, out *batcher, cursor *snapshotCursor, libraries bool) error {
	data, at, now := r.staged.onDisk, &cursor.at, time.Now().UTC().Truncate(time.Millisecond)
	add := func(effects []Effect, values []Value) error {
		return out.add(ctx, Change{Position: *at, Shard: cursor.shard, Seq: r.base.Seq, Index: at.Done - 1, Time: now, Cause: CauseSnapshot, Effects: effects, Values: values})
	}
	for _, code := range data.State.Libraries().All() {
		if !libraries {
			break
		}
		at.Done++
		if at.Done <= cursor.done || !r.filter.wantsLibraries() {
			continue
		}
		if err := add([]Effect{{Keys: []Bytes{}, Command: []Bytes{Bytes("FUNCTION"), Bytes("LOAD"), Bytes(code)}}}, nil); err != nil {
			return err
		}
	}

	var scratch differ
	if r.o.Deltas {
		scratch.data = keyspace.New(keyspace.Config{Grows: true})
		defer scratch.data.Close()
		scratch.replay = command.NewReplayer(table(), scratch.data, nil)
	}
	before := at.Done
	err := data.Each(ctx, cursor.done-before, func(rank, db int, ref keyspace.Ref) error {
		effects, err := recreate(db, ref)
		if err == nil && r.o.Deltas {
			err = scratch.rebuild(effects)
		}
		if err != nil {
			return err
		}
		var values []Value
		if r.o.Values {
			values = []Value{{DB: db, Key: effects[0].Keys[0], Effect: len(effects) - 1}}
			values[0].describe(ref, r.o.MaxValue)
		}
		at.Done = before + rank + 1
		return add(effects, values)
	})
	at.Done = before + data.Keys
	return err
}

// recreate returns the effects that make a key where there is none.
func recreate(db int, ref keyspace.Ref) (effects []Effect, err error) {
	commands, err := datatype.Commands(ref)
	for _, args := range commands {
		effects = append(effects, Effect{DB: db, Keys: []Bytes{args[1]}, Command: args})
	}
	return effects, err
}
