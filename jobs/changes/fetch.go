package changes

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// errNotQuick says that keys exceed Budget.quickMemory.
var errNotQuick = clusterlog.ErrOverLimit

// fetched is keys that were rebuilt as of a reader's base. A few are in memory. More are on disk, so that their size is
// known before they are loaded.
type fetched struct {
	inMemory  *keyspace.Keyspace
	onDisk    *snapshot.Selection
	ownership *migration.State
	share     share // for the keys in memory
}

// unloaded is how much more memory load takes.
func (f *fetched) unloaded() int64 {
	if f.onDisk == nil {
		return 0
	}
	return f.onDisk.Memory
}

// load returns a keyspace with the keys, which the caller closes. The share covers it. It succeeds at most once.
func (f *fetched) load(ctx context.Context) (*keyspace.Keyspace, error) {
	if ks := f.inMemory; ks != nil {
		f.inMemory = nil
		return ks, nil
	}
	if err := f.share.set(f.onDisk.Memory); err != nil {
		return nil, err
	}
	return f.onDisk.Load(ctx)
}

func (f *fetched) close() {
	if f.inMemory != nil {
		f.inMemory.Close()
	}
	if f.onDisk != nil {
		f.onDisk.Close()
	}
	f.share.release()
}

// fetch rebuilds keys as of the base.
func (r *shardReader) fetch(ctx context.Context, wanted *logslice.Set) (*fetched, error) {
	if r.o.Budget == nil {
		// Their size does not matter, so they need no disk.
		return r.fetchWithin(ctx, wanted, math.MaxInt64)
	}
	keys, err := r.fetchQuickly(ctx, wanted)
	if !errors.Is(err, errNotQuick) {
		return keys, err
	}

	done, err := r.beginWork(ctx, r.o.Budget.workMemory())
	if err != nil {
		return nil, err
	}
	defer done()
	return r.fetchToDisk(ctx, wanted, false)
}

// fetchQuickly is fetch of keys that take little memory. Error: errNotQuick.
func (r *shardReader) fetchQuickly(ctx context.Context, wanted *logslice.Set) (*fetched, error) {
	return r.fetchWithin(ctx, wanted, r.o.Budget.quickMemory())
}

func (r *shardReader) fetchWithin(ctx context.Context, wanted *logslice.Set, limit int64) (*fetched, error) {
	done, err := r.beginWork(ctx, limit)
	if err != nil {
		return nil, err
	}
	keys, err := r.log.LoadKeys(ctx, r.base, wanted, limit)
	done()
	if errors.Is(err, logslice.ErrOtherLog) {
		return nil, fmt.Errorf("the stored data at %v is %w: see `redoubt wal verify` (%w)", r.base, ErrOtherLog, err)
	}
	if err != nil {
		return nil, err
	}

	f := &fetched{inMemory: keys.Keyspace, ownership: keys.Ownership, share: share{account: r.account}}
	if err := f.share.set(keys.Keyspace.MemoryUsed()); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

// fetchAll is fetch of every key without a Budget, which one reading of the log achieves.
func (r *shardReader) fetchAll(ctx context.Context) (*fetched, error) {
	loaded, err := r.log.Load(ctx, r.base.Seq)
	if err != nil {
		return nil, err
	}
	return r.checked(loaded.Position, &fetched{inMemory: loaded.Keyspace, ownership: loaded.Keyspace.Ownership(), share: share{account: r.account}})
}

// fetchToDisk is fetch of any amount, for a caller that has been charged Budget.workMemory. A snapshot needs ranks.
func (r *shardReader) fetchToDisk(ctx context.Context, wanted *logslice.Set, ranks bool) (*fetched, error) {
	selection, err := r.log.Select(ctx, r.base.Seq, snapshot.SelectOptions{
		Want: wanted.Has, Ranks: ranks, Memory: r.o.Budget.workMemory(), TempDir: r.o.TempDir,
		Progress: func(p snapshot.Progress) { r.o.Progress(describeBuild(r.base.Seq, p)) },
	})
	if err != nil {
		return nil, err
	}
	return r.checked(selection.Position, &fetched{onDisk: selection, ownership: selection.State.Ownership(), share: share{account: r.account}})
}

// checked returns keys that were built up to the base, and closes any others.
func (r *shardReader) checked(at wal.Position, keys *fetched) (*fetched, error) {
	if at != r.base {
		keys.close()
		return nil, fmt.Errorf("the snapshot at %v is %w, which has %v: see `redoubt wal verify`", at, ErrOtherLog, r.base)
	}
	return keys, nil
}

// beginWork waits until no other reader of the stream rebuilds keys, and charges the stream until done is called.
func (r *shardReader) beginWork(ctx context.Context, bytes int64) (done func(), _ error) {
	select {
	case r.account.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	work := share{account: r.account}
	done = func() {
		work.release()
		<-r.account.turn
	}
	if err := work.set(bytes); err != nil {
		done()
		return nil, err
	}
	return done, nil
}

func describeBuild(seq uint64, p snapshot.Progress) string {
	text := fmt.Sprintf("building the data as of entry %d: %s", seq, p.Phase.Activity())
	switch {
	case p.TotalBytes > 0:
		text += fmt.Sprintf(", %d %%", 100*p.Bytes/p.TotalBytes)
	case p.TotalEntries > 0:
		text += fmt.Sprintf(", %d %%", 100*p.Entries/p.TotalEntries)
	}
	return text
}
