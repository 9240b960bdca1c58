package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// Stream is the changes of a shard or a sharded cluster from a position on, for one goroutine.
type Stream struct {
	source *Source
	o      Options
	filter filter
	start  Position
	base   wal.Position       // of the last entry that is not read
	tail   uint64             // when it was opened
	data   *keyspace.Keyspace // nil unless the options need it
	replay *command.Replayer
	merge  *merge // nil unless the cluster is sharded
}

// Open finds where a stream begins, and loads the data if the stream needs it.
//
// Errors: ErrOptions, ErrGone, ErrOtherLog, logread.ErrBeyond, etcdfence.ErrNotInitialized, those of storage.
func (s *Source) Open(ctx context.Context, o Options) (*Stream, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	t, err := s.topology(ctx)
	if err != nil {
		return nil, err
	}
	if o.MaxValue <= 0 {
		o.MaxValue = DefaultMaxValue
	}
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	st := &Stream{source: s, o: o, filter: newFilter(o)}
	if t != nil {
		if st.merge, err = s.openMerge(ctx, o); err != nil {
			return nil, err
		}
		st.start = st.merge.start
		return st, nil
	}
	if p := o.From.after; p != nil && p.Shards != "" {
		return nil, fmt.Errorf("position %.80s is %w: it belongs to a sharded cluster. Start over with a snapshot", p, ErrOtherLog)
	}
	if err := st.open(ctx); err != nil {
		return nil, s.explainGone(ctx, err, o.LoadsData())
	}
	return st, nil
}

func (s *Stream) open(ctx context.Context) (err error) {
	src := s.source
	if s.start, s.base, err = src.resolve(ctx, s.o); err != nil {
		return err
	}
	state, err := src.log.State(ctx)
	if s.tail = state.Tail; err != nil || !s.o.keepsData() && !s.start.Snapshot {
		return err
	}
	return s.load(ctx)
}

// load reads the data as of the last entry that is not read.
func (s *Stream) load(ctx context.Context) error {
	src := s.source
	s.o.Progress(fmt.Sprintf("loading the data as of entry %d", s.base.Seq))
	loaded, err := src.repo.LoadTo(ctx, snapshot.Source{Shard: src.shard, Head: src.log.Head}, s.base.Seq)
	if err != nil {
		return err
	}
	if loaded.Position != s.base {
		loaded.Keyspace.Close()
		return fmt.Errorf("the snapshot at %v is %w, which has %v: see `redoubt wal verify`", loaded.Position, ErrOtherLog, s.base)
	}
	s.data, s.replay = loaded.Keyspace, command.NewReplayer(table(), loaded.Keyspace, nil)
	return nil
}

// Position is where the stream begins.
func (s *Stream) Position() Position { return s.start }

// Close gives the data's memory back.
func (s *Stream) Close() {
	if s.merge != nil {
		s.merge.close()
	}
	if s.data != nil {
		s.data.Close()
		s.data, s.replay = nil, nil
	}
}

// Run delivers the stream, once, until ctx ends or deliver fails. The first batch is empty and comes at once. deliver
// may take any time and keep what it is given. Errors: ErrGone when clean-up overtakes the reader, and those of logread.Log.Follow.
func (s *Stream) Run(ctx context.Context, deliver func(Batch) error) (err error) {
	out := &batcher{Batch: Batch{From: s.start, To: s.start}, deliver: deliver}
	if err := deliver(out.Batch); err != nil {
		return err
	}
	if s.merge != nil {
		return s.merge.run(ctx, out)
	}
	if s.start.Snapshot {
		if err := s.existing(ctx, out); err != nil {
			return err
		}
	}
	if !s.o.keepsData() {
		s.Close()
	}
	entry := func(e *wal.Entry, _ logread.Place) error {
		if err := eachUnit(e, func(u unit) error { return s.unit(ctx, u, out) }); err != nil {
			return err
		}
		out.To = Position{Entry: e.Position()} // also of an entry without units
		return nil
	}
	if s.o.Once {
		_, err = s.source.log.Read(ctx, s.base, s.tail, entry)
	} else {
		err = s.source.log.Follow(ctx, s.base, entry, out.flush)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errors.Is(err, etcdfence.ErrSharded) && s.source.shard == 0 {
		return s.continueSharded(ctx, out, err)
	}
	return errors.Join(s.source.explainGone(ctx, err, s.o.keepsData()), out.flush())
}

// continueSharded runs the rest of a stream whose cluster has become sharded. It returns why if etcd has no shards.
func (s *Stream) continueSharded(ctx context.Context, out *batcher, why error) error {
	if err := out.flush(); err != nil {
		return err
	}
	if t, err := s.source.topology(ctx); err != nil || t == nil {
		return cmp.Or(err, why)
	}
	s.source.log.Logger.Info("the cluster is now sharded, reading all shards")
	s.Close()
	s.merge = newMerge(s.source, s.o, out.To.vector().position())
	if s.o.Once {
		if err := s.merge.open(ctx); err != nil {
			return err
		}
	}
	return s.merge.run(ctx, out)
}

func (s *Stream) unit(ctx context.Context, u unit, out *batcher) error {
	if slices.ContainsFunc(u.effects, func(e wal.Effect) bool { return command.LoggedOwnership(e.Args) != nil }) {
		return fmt.Errorf("%w since entry %d of shard %d, whose changes cannot be read alone", etcdfence.ErrSharded, u.entry.Seq, s.source.shard)
	}
	c, err := s.change(u)
	if err != nil || u.after.Compare(s.start) <= 0 {
		return err
	}
	return out.add(ctx, c)
}

// change returns what the options want of a unit, and applies it to the data if they keep it.
func (s *Stream) change(u unit) (Change, error) {
	switch {
	case s.o.Values:
		return s.apply(u)
	case s.o.Deltas:
		return differ{s.data, s.replay, s.filter}.change(u)
	}
	return s.filter.change(u, nil)
}

// apply changes the data by a unit, and returns its change with values.
func (s *Stream) apply(u unit) (Change, error) {
	type name struct {
		db  int
		key string
	}
	var values []Value
	places := map[name]int{}
	c, err := s.filter.change(u, func(k changedKey) {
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
	if err := s.replay.Apply(u.effects); err != nil {
		return c, fmt.Errorf("apply entry %d: %w", c.Seq, err)
	}
	for i := range values {
		values[i].fill(s.data, s.o.MaxValue)
	}
	c.Values = values
	return c, nil
}
