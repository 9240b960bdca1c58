package changes

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/data/datatype"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// existing delivers what is left of the snapshot: libraries by name, then keys by database and name. A position
// counts in this order, wanted or not, so the order must stay the same in later versions.
func (s *Stream) existing(ctx context.Context, out *batcher) error {
	if err := s.addExisting(ctx, out, &snapshotCursor{at: Position{Entry: s.base, Snapshot: true}, done: s.start.Done}, true); err != nil {
		return err
	}
	out.To = Position{Entry: s.base}
	return out.flush()
}

// snapshotCursor counts the libraries and keys of a snapshot, which may have several shards.
type snapshotCursor struct {
	at    Position
	done  int  // in earlier runs
	shard *int // for Change.Shard
}

// addExisting adds the data of the stream's shard.
func (s *Stream) addExisting(ctx context.Context, out *batcher, cursor *snapshotCursor, libraries bool) error {
	at, now := &cursor.at, time.Now().UTC().Truncate(time.Millisecond)
	due := func() bool {
		at.Done++
		return at.Done > cursor.done
	}
	add := func(effects []Effect, values []Value) error {
		return out.add(ctx, Change{Position: *at, Shard: cursor.shard, Seq: s.base.Seq, Index: at.Done - 1, Time: now, Cause: CauseSnapshot, Effects: effects, Values: values})
	}
	for _, code := range s.data.Libraries().All() {
		if !libraries || !due() || !s.filter.wantsLibraries() {
			continue
		}
		if err := add([]Effect{{Keys: []Bytes{}, Command: []Bytes{Bytes("FUNCTION"), Bytes("LOAD"), Bytes(code)}}}, nil); err != nil {
			return err
		}
	}
	var scratch differ
	if s.o.Deltas {
		scratch.data = keyspace.New(keyspace.Config{Databases: s.data.NumDBs()})
		defer scratch.data.Close()
		scratch.replay = command.NewReplayer(table(), scratch.data, nil)
	}
	for n := range s.data.NumDBs() {
		if !s.filter.wantsDB(n) {
			at.Done += s.data.DB(n).Len()
			continue
		}
		for _, ref := range sorted(s.data.DB(n)) {
			if !due() || !s.filter.wantsKey(ref.Key()) {
				continue
			}
			effects, err := recreate(n, ref)
			if err == nil && s.o.Deltas {
				err = scratch.rebuild(effects)
			}
			if err != nil {
				return err
			}
			var values []Value
			if s.o.Values {
				values = []Value{{DB: n, Key: effects[0].Keys[0], Effect: len(effects) - 1}}
				values[0].fill(s.data, s.o.MaxValue)
			}
			if err := add(effects, values); err != nil {
				return err
			}
		}
	}
	return nil
}

func sorted(db *keyspace.DB) []keyspace.Ref {
	refs := make([]keyspace.Ref, 0, db.Len())
	db.Each(func(_ []byte, ref keyspace.Ref) bool {
		refs = append(refs, ref)
		return true
	})
	slices.SortFunc(refs, func(a, b keyspace.Ref) int { return bytes.Compare(a.Key(), b.Key()) })
	return refs
}

// recreate returns the effects that make a key where there is none.
func recreate(db int, ref keyspace.Ref) (effects []Effect, err error) {
	commands, err := datatype.Commands(ref)
	for _, args := range commands {
		effects = append(effects, Effect{DB: db, Keys: []Bytes{args[1]}, Command: args})
	}
	return effects, err
}
