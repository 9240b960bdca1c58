package snapshot

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/wal"
)

// builder rebuilds shards in bounded memory, by package merge. Their keys end up on disk, in replay.keys.
type builder struct {
	repo  *Repo
	dir   string // for temporary files
	meter *meter
}

// order is the data that a builder is to build.
type order struct {
	Source
	target target
	slots  *slot.Set // keys of other slots may be left out; nil: none
	// adjust checks or changes the data before it is verified. It is called once for each attempt, and may be nil.
	adjust func(*replay) error
	// skip is merge.Options.Skip. A repair sets it, and runs in a node, which has no memory for a second copy of the data.
	skip func(seq uint64, why error)
	// onDisk fails without temporary disk space, instead of loading the shard into memory.
	onDisk bool
}

// withLimits returns a copy of a Repo that configures keyspaces in another way.
func withLimits(r *Repo, limits keyspace.Config) *Repo {
	limits.InlineCollections = false // a merge visits many values between two calls of Reclaim
	other := *r
	other.o.Keyspace = limits
	return &other
}

func spoolsIn(ctx context.Context, dir string) *spool.Dir {
	return spool.NewDir(ctx, dir, spool.DefaultBlock)
}

// store builds, checks and stores a shard's file, and adds it to m.
func (b builder) store(ctx context.Context, o order, m *Manifest) error {
	file, err := b.repo.newScratch(ctx, b.dir, o.Shard) // fails early without a data key
	if err != nil {
		return err
	}
	var s Shard
	attempts := 0
	built, err := b.build(ctx, o, func(st *replay) (err error) {
		if attempts++; attempts > 1 { // a key encrypts only one file
			if file, err = b.repo.newScratch(ctx, b.dir, o.Shard); err != nil {
				return err
			}
		}
		if s, err = b.repo.writeChecked(ctx, st, o.Source, file, m, b.meter); err != nil {
			_ = os.Remove(file.path) // if it exists; otherwise the next attempt reports it
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := b.repo.storeFile(ctx, s, file, m, b.meter); err != nil {
		return err
	}
	return b.repo.checkNotSuperseded(ctx, o.Shard, built.base, o.target.upTo)
}

// load returns verified data, which the caller closes.
func (b builder) load(ctx context.Context, o order) (*replay, error) {
	return b.build(ctx, o, b.verifyKeys(o.Shard))
}

// loadSnapshot is load of a snapshot as it is.
func (b builder) loadSnapshot(ctx context.Context, c candidate) (*replay, error) {
	return b.buildFrom(ctx, &c, order{Source: Source{Shard: c.shard.Shard}}, b.verifyKeys(c.shard.Shard))
}

func (b builder) verifyKeys(shard int) func(*replay) error {
	return func(st *replay) error {
		b.meter.phase(Progress{Phase: PhaseCheck, Shard: shard, TotalBytes: st.keys.Size()})
		st.keys.Watch(b.meter.bytes)
		defer st.keys.Watch(nil)
		return st.keys.Verify()
	}
}

// build builds data from the newest intact snapshot. verify must decode the keys and compare their digest, because
// that is also the check of the snapshot's values.
func (b builder) build(ctx context.Context, o order, verify func(*replay) error) (*replay, error) {
	r := b.repo
	st, err := retryAfterCleanUp(r.log, o.Shard, func() (st *replay, _ error) {
		found, err := r.candidates(ctx, o.Shard, o.target.upTo)
		if err != nil {
			return nil, err
		}
		refused, err := firstIntact(r.log, found, func(base *candidate) (err error) {
			st, err = b.buildFrom(ctx, base, o, verify)
			return err
		})
		if err != nil {
			return nil, errors.Join(append([]error{err}, refused...)...)
		}
		return st, nil
	})
	if o.skip == nil && !o.onDisk && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)) {
		r.log.Warn("no temporary disk space for a merge, loading the whole shard into memory instead", "shard", o.Shard, "err", err)
		noSpace := err
		if st, err = r.replayGuarded(ctx, o.Source, o.target.upTo, b.meter); err == nil {
			err = o.finish(st, verify)
		} else {
			err = errors.Join(noSpace, err)
		}
	}
	return st, r.shardLog(o.Shard, o.Head).explainGone(ctx, o.target, err)
}

// finish adjusts and verifies data, and closes it after an error.
func (o order) finish(st *replay, verify func(*replay) error) (err error) {
	if o.adjust != nil {
		err = o.adjust(st)
	}
	if err == nil {
		err = verify(st)
	}
	if err != nil {
		st.close()
	}
	return err
}

// buildFrom is one attempt. base is nil for the start of the log. Error: ErrDamaged, if base is the cause.
func (b builder) buildFrom(ctx context.Context, base *candidate, o order, verify func(*replay) error) (*replay, error) {
	st := newReplay(b.repo.o.Keyspace)
	st.startAt(base)
	err := b.merge(ctx, st, base, o)
	if err != nil {
		st.close()
	} else if err = o.finish(st, verify); err == nil {
		return st, nil
	}
	// A merge relies on the base before it has checked it, so a damaged base can cause any error.
	if base != nil && ctx.Err() == nil && !base.isCause(err) {
		if cause := b.inspect(ctx, *base); base.isCause(cause) || errors.Is(cause, ErrNewerFormat) {
			return nil, cause
		}
	}
	return nil, err
}

// merge fills st, which has the position of base and no data. It reads no log if the order has no Head.
func (b builder) merge(ctx context.Context, st *replay, base *candidate, o order) error {
	described, err := b.describe(ctx, base)
	if err != nil {
		return err
	}
	m := merge.New(merge.Options{
		State: st.ks, Table: table(), Dir: spoolsIn(ctx, b.dir), Budget: b.repo.o.MergeMemory, Base: described, Slots: o.slots,
		Progress: b.meter.steps, Skip: o.skip, HasMemory: b.repo.memoryGuard(o.Shard), Bound: b.repo.bound(b.meter),
	})
	defer m.Close()
	if o.Head != nil {
		if err := b.repo.reserveForLog(st.pos.Seq); err != nil {
			return err
		}
		b.meter.phase(Progress{Phase: PhaseReplay, Shard: o.Shard, TotalEntries: seqRange(st.pos, o.target.upTo)})
		st.apply = func(unit []wal.Effect) error { return m.Log(st.pos.Seq+1, unit) }
		st.applied = func(*wal.Entry) { b.meter.entry() }
		st.short = broken.Is(broken.ShortSnapshot)
		if err := b.repo.shardLog(o.Shard, o.Head).advance(ctx, st, o.target.upTo); err != nil {
			return fmt.Errorf("from %s: %w", st.from, err)
		}
	}
	if base != nil {
		err := Base{b.repo, *base}.open(ctx, b.meter, func(content io.Reader, want *Shard) error {
			return streamFile(content, want, st.ks, m.Base)
		})
		if err != nil {
			return err
		}
	}
	b.meter.phase(Progress{Phase: PhaseMerge, Shard: o.Shard})
	keys, err := m.Finish(ctx)
	if err != nil {
		return fmt.Errorf("from %s: shard %d: %w", st.from, o.Shard, err)
	}
	st.keys = keys
	return nil
}

// describe returns what the manifest says of base, which may be nil.
func (b builder) describe(ctx context.Context, base *candidate) (d merge.Description, _ error) {
	if base == nil {
		return d, nil
	}
	s, err := b.repo.describeContent(ctx, base.shard)
	if err != nil {
		return d, Base{b.repo, *base}.classify(err)
	}
	digest, err := hex.DecodeString(s.Digest)
	d.Keys, d.Expires = s.Keys, s.Expires
	copy(d.Digest[:], digest)
	return d, err
}

// inspect checks all that Repo.restore does, with one value in memory at a time.
func (b builder) inspect(ctx context.Context, c candidate) error {
	state := keyspace.New(b.repo.o.Keyspace)
	defer state.Close()
	return Base{b.repo, c}.open(ctx, b.meter, func(content io.Reader, want *Shard) error {
		_, err := inspectFile(content, want, state, spoolsIn(ctx, b.dir), b.repo.bound(b.meter))
		return err
	})
}

// inspectFile is loadFile that keeps no keys, and counts them.
func inspectFile(content io.Reader, want *Shard, state *keyspace.Keyspace, dir *spool.Dir, bound *merge.Bound) (merge.Count, error) {
	var keys *merge.Summary
	err := streamFile(content, want, state, func(file *rdb.Reader) (err error) {
		keys, err = merge.Inspect(file, want.Keys, dir, bound)
		return err
	})
	if err != nil {
		return merge.Count{}, err
	}
	var got Shard
	got.countWith(state, keys)
	return keys.Total(), got.compare(want)
}

// streamFile is readFile with an rdb.Reader.
func streamFile(content io.Reader, want *Shard, state *keyspace.Keyspace, read func(*rdb.Reader) error) error {
	return readFile(content, want, func(r io.Reader) (*rdb.Info, error) {
		file := rdb.NewReader(r, want.RDB.Size, state)
		return file.Info(), read(file)
	})
}
