package changes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// shardReader turns one shard's log into changes, with positions in that log. It belongs to one goroutine at a time.
type shardReader struct {
	source  *Source
	entry   etcdfence.ShardEntry
	o       Options
	filter  filter
	start   Position
	account *account
	repairs *repairGuard

	log      shardLog
	opened   bool
	finished bool         // the shard was removed, and the start is at the end of its log
	base     wal.Position // of the last entry that was read or left out
	tail     uint64       // when it was opened
	staged   *fetched     // the selected keys at the start, until they are loaded and the snapshot is delivered
	held     *heldKeys    // at base; nil unless the options keep data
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

// open finds the end of the log. With verify, it checks the start against the log.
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
	r.opened = true
	return nil
}

// inSnapshot reports whether a snapshot at the start has anything of this shard.
func (r *shardReader) inSnapshot() bool { return r.opened && !r.finished && r.start.Entry.Seq > 0 }

// stage rebuilds the selected keys at the start: for a snapshot, or else if the options keep them.
func (r *shardReader) stage(ctx context.Context, forSnapshot bool) (err error) {
	forSnapshot = forSnapshot && r.inSnapshot()
	if r.staged != nil || !r.opened || r.finished || !forSnapshot && !r.o.keepsData() {
		return nil
	}

	r.o.Progress(fmt.Sprintf("loading the data as of entry %d", r.base.Seq))
	switch selected := r.filter.selector(); {
	case forSnapshot:
		r.staged, err = r.fetchToDisk(ctx, selected.Set(), true)
	case selected.All() && r.o.Budget == nil:
		r.staged, err = r.fetchAll(ctx)
	default:
		r.staged, err = r.fetch(ctx, selected.Set())
	}
	return err
}

// load takes the staged keys into memory, if the options keep them. They stay staged for a snapshot.
func (r *shardReader) load(ctx context.Context, forSnapshot bool) error {
	if r.staged == nil || !r.o.keepsData() {
		return nil
	}
	ks, err := r.staged.load(ctx)
	if err != nil {
		return err
	}

	// The charge passes from the staged keys to the held ones.
	r.held = &heldKeys{Subset: logslice.NewSubset(r.filter.selector(), ks, r.staged.ownership), share: r.staged.share, ahead: maxLinksAhead(r.o.Budget)}
	r.staged.share.bytes = 0
	if !forSnapshot || !r.inSnapshot() {
		r.unstage()
	}
	return r.held.charge()
}

func (r *shardReader) unstage() {
	if r.staged != nil {
		r.staged.close()
		r.staged = nil
	}
}

// release frees the data.
func (r *shardReader) release() {
	r.unstage()
	if r.held != nil {
		r.held.close()
		r.held = nil
	}
}

// retry waits out outages, and the start of a new shard's nodes.
func (r *shardReader) retry(ctx context.Context, try func(context.Context) error) error {
	for wait := (backoff.Backoff{Most: 10 * time.Second}); ; {
		err := try(ctx)
		starting := errors.Is(err, etcdfence.ErrNotInitialized) && r.start == Position{}
		if err == nil || r.o.Once || ctx.Err() != nil || isLasting(err) && !starting {
			return err
		}
		r.source.cluster.Logger.Warn("cannot read a shard, retrying", "shard", r.entry.Number, "err", err)
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return err
		}
	}
}

// isLasting reports whether an error ends a stream.
func isLasting(err error) bool {
	_, otherHistory := errors.AsType[*snapshot.HistoryError](err)
	return otherHistory || isGone(err) || isOverBudget(err) || logread.Lasting(err) ||
		errors.Is(err, ErrOtherLog) || errors.Is(err, etcdfence.ErrSharded) || errors.Is(err, command.ErrBadEffect) || errors.Is(err, snapshot.ErrNewerFormat)
}

// follows reports whether read waits for new entries. Otherwise it ends at the tail.
func (r *shardReader) follows() bool {
	_, watched := r.log.Log.Head.(logread.Watched)
	return watched && !r.o.Once
}

// read passes the entries after the base to a receiver.
func (r *shardReader) read(ctx context.Context, to receiver) error {
	entry := func(e *wal.Entry, _ logread.Place) error {
		if err := r.borrowFor(ctx, e, to); err != nil {
			return err
		}
		if err := eachUnit(e, func(u unit) error { return r.unit(ctx, u, to) }); err != nil {
			return err
		}
		r.base = e.Position()
		if err := to.endEntry(ctx, r.base); err != nil {
			return err
		}
		if r.repairs.stopsAfter(r.entry.Number, e.Seq) {
			return errAtRepair
		}
		return nil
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
		return differ{r.held.Keyspace(), r.held, r.filter}.change(u)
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
	if err := r.held.Apply(u.effects); err != nil {
		return c, fmt.Errorf("apply entry %d: %w", c.Seq, err)
	}
	for i := range values {
		values[i].fill(r.held.Keyspace(), r.o.MaxValue)
	}
	c.Values = values
	return c, nil
}
