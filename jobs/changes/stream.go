package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/wal"
)

// Stream is the changes of a cluster from a position on, for one goroutine. It has a reader for each shard.
type Stream struct {
	source  *Source
	o       Options
	layout  clusterlog.Layout
	start   Position // like all positions inside the stream, without Repairs
	repairs *repairGuard
	from    vector // where the readers start
	readers map[int]*shardReader

	account *account
	// snapshotWork is the charge for building and sorting the snapshot, one shard at a time, until it is delivered.
	snapshotWork share
}

// Open finds where a stream begins, and loads the data if the stream needs it.
//
// Errors: ErrOptions, ErrGone, ErrOtherLog, *RepairedError, *TooLargeError, *BusyError, logread.ErrBeyond, etcdfence.ErrNotInitialized, those of storage.
func (s *Source) Open(ctx context.Context, o Options) (_ *Stream, err error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if o.MaxValue <= 0 {
		o.MaxValue = DefaultMaxValue
	}
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	st := &Stream{source: s, o: o, readers: map[int]*shardReader{}, account: newAccount(o.Budget)}
	st.snapshotWork.account = st.account
	if st.layout, err = s.layout(ctx); err != nil {
		return nil, err
	}
	if st.start, err = s.resolve(ctx, st.layout, o); err != nil {
		return nil, err
	}
	st.start.Repairs = ""
	if st.from = (vector{s.shard: st.start}); st.layout.Sharded() {
		st.from = st.start.vector()
		if st.layout, err = s.layout(ctx); err != nil { // the start may name a shard that has just joined
			return nil, err
		}
	}
	if st.repairs, err = newRepairGuard(ctx, st, o.From.after); err != nil {
		return nil, err
	}
	err = st.openReaders(ctx, o.From.after != nil)
	if err == nil {
		err = st.repairs.check()
	}
	if err == nil {
		err = st.loadData(ctx, st.start.Snapshot)
	}
	if errors.Is(err, ErrBusy) {
		err = &BusyError{Start: st.Position()}
	}
	if err != nil {
		st.Close()
		return nil, err
	}
	return st, nil
}

// openReaders opens every shard that has a log. With verify, it checks the start against them.
func (s *Stream) openReaders(ctx context.Context, verify bool) error {
	for shard := range s.from {
		if s.layout.Shard(shard) == nil {
			return fmt.Errorf("the position is %w: the cluster has never had shard %d. Start over with a snapshot", ErrOtherLog, shard)
		}
	}
	for _, entry := range s.layout.Shards() {
		r := s.addReader(entry)
		err := r.open(ctx, verify)
		starting := s.layout.Sharded() && errors.Is(err, etcdfence.ErrNotInitialized) && r.start == Position{}
		if err != nil && !starting {
			return s.explain(ctx, r, err, s.o.LoadsData())
		}
	}
	return nil
}

// loadData loads the keys that the stream holds. It measures all shards first, so a stream that does not fit is
// refused with its whole size, before it takes the memory.
func (s *Stream) loadData(ctx context.Context, forSnapshot bool) error {
	if forSnapshot {
		if err := s.snapshotWork.set(s.o.Budget.workMemory()); err != nil {
			return err
		}
	}
	if s.layout.Sharded() && !s.o.keepsData() {
		// A snapshot builds each shard in its turn, so that one is on disk at a time.
		return nil
	}

	shards := slices.Sorted(maps.Keys(s.readers))
	var size int64
	for _, shard := range shards {
		r := s.readers[shard]
		if err := r.stage(ctx, forSnapshot); err != nil {
			return s.explain(ctx, r, err, true)
		}
		if r.staged != nil && s.o.keepsData() {
			size += r.staged.unloaded()
		}
	}

	all := share{account: s.account}
	if err := all.set(size); err != nil {
		return err
	}
	all.release() // each reader takes its own part
	for _, shard := range shards {
		r := s.readers[shard]
		if err := r.load(ctx, forSnapshot); err != nil {
			return s.explain(ctx, r, err, true)
		}
	}
	return nil
}

func (s *Stream) addReader(entry etcdfence.ShardEntry) *shardReader {
	r := &shardReader{source: s.source, entry: entry, o: s.o, filter: newFilter(s.o), start: s.from[entry.Number], account: s.account, repairs: s.repairs}
	s.readers[entry.Number] = r
	return r
}

// explain adds to a reader's error what the user can do. Only a standalone cluster has an oldest entry to offer.
func (s *Stream) explain(ctx context.Context, r *shardReader, err error, withData bool) error {
	if !s.layout.Sharded() {
		return r.log.explainGone(ctx, err, withData)
	}
	if isGone(err) {
		err = fmt.Errorf("%w: start over with a snapshot; raise --log-retention on the nodes to keep more (%w)", ErrGone, err)
	}
	return s.layout.ShardError(r.entry.Number, err)
}

// Position is where the stream begins.
func (s *Stream) Position() Position {
	p := s.start
	p.Repairs = s.repairs.marks
	return p
}

// Close frees the data's memory and temporary files.
func (s *Stream) Close() {
	for _, r := range s.readers {
		r.release()
	}
	clear(s.readers)
	s.snapshotWork.release()
}

// Run delivers the stream, once, until ctx ends or deliver fails. The first batch is empty and comes at once. deliver
// may take any time and keep what it is given.
//
// Errors: ErrGone when clean-up overtakes the reader, and those of logread.Log.Follow. *TooLargeError or ErrBusy when
// the stream outgrows its Budget: it has then delivered the changes before the one that did not fit.
// *RepairedError when it reaches a repair.
func (s *Stream) Run(ctx context.Context, deliver func(Batch) error) error {
	reading, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { stop(s.repairs.watch(reading)) })
	err := s.run(reading, s.repairs.marking(deliver))
	stop(nil)
	watching.Wait()

	if errors.Is(err, errAtRepair) || errors.Is(context.Cause(reading), errAtRepair) {
		return cmp.Or(s.repairs.check(), err)
	}
	return err
}

func (s *Stream) run(ctx context.Context, deliver func(Batch) error) error {
	out := &batcher{Batch: Batch{From: s.start, To: s.start}, deliver: deliver}
	if err := deliver(out.Batch); err != nil {
		return err
	}
	if s.start.Snapshot {
		if err := s.existing(ctx, out); err != nil {
			return err
		}
	}
	if s.layout.Sharded() {
		return newMerge(s).run(ctx, out)
	}
	r := s.readers[s.source.shard]
	err := r.read(ctx, direct{out, r.entry.Number})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, etcdfence.ErrSharded) && r.entry.Number == 0:
		return s.continueSharded(ctx, out, err)
	}
	return errors.Join(s.explain(ctx, r, err, s.o.keepsData()), out.flush())
}

// continueSharded runs the rest of a stream whose cluster has become sharded. It returns why if etcd has no shards.
func (s *Stream) continueSharded(ctx context.Context, out *batcher, why error) (err error) {
	if err := out.flush(); err != nil {
		return err
	}
	if s.layout, err = s.source.layout(ctx); err != nil || !s.layout.Sharded() {
		return cmp.Or(err, why)
	}
	s.source.cluster.Logger.Info("the cluster is now sharded, reading all shards")
	s.Close()
	s.from = out.To.vector()
	if s.o.Once { // otherwise the merge opens them, and waits out outages
		if err := s.openReaders(ctx, true); err != nil {
			return err
		}
		if err := s.loadData(ctx, false); err != nil {
			return err
		}
	}
	return newMerge(s).run(ctx, out)
}

// direct is the receiver of a standalone cluster. One log needs no merging, so no entry is held back until its end.
type direct struct {
	*batcher
	shard int
}

func (d direct) ownership(_ context.Context, seq uint64, _ *migration.State) error {
	return fmt.Errorf("%w since entry %d of shard %d, whose changes cannot be read alone", etcdfence.ErrSharded, seq, d.shard)
}

func (d direct) endEntry(_ context.Context, at wal.Position) error {
	d.To = Position{Entry: at} // also of an entry without units
	return nil
}

func (d direct) idle(context.Context) error { return d.flush() }
