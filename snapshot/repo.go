package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

// Head reads the newest part of a shard's log, the one that is not in segments
// yet. *etcdfence.Shard is one.
type Head interface {
	// State is the shard's sealed pointer and tail at one moment.
	State(ctx context.Context) (etcdfence.State, error)
	// ReadHead calls fn for the entries from..to, up to the tail. It fails with
	// etcdfence.ErrTrimmed when from, or the place reached, was sealed.
	ReadHead(ctx context.Context, from, to uint64, fn func(e *wal.Entry, stored int) error) error
}

var _ Head = (*etcdfence.Shard)(nil)

// Options tune a Repo. The zero value is good.
type Options struct {
	// Keyspace configures the keyspaces that data is loaded into. Without Databases they have
	// as many as the data needs.
	Keyspace keyspace.Config
	// Parallel is how many parts of an object are downloaded at once; default 4.
	Parallel int
	// Prefetch bounds the bytes of segments that are held while the log is replayed; default 64 MiB.
	Prefetch int64
	// MergeMemory bounds the bytes of keys and values that are in memory while a snapshot is built, in addition
	// to the largest value; default 64 MiB. A merge takes more, if that is free, where it would otherwise repeat much work.
	MergeMemory int64
	// HasRoom, unless nil, keeps the largest value out of memory too, while data is built or checked. It reports whether so many
	// bytes may be allocated for something that cannot be divided. A refusal fails the work.
	HasRoom func(bytes int64) bool
	// LargestEntry, which HasRoom needs, is the size of the log's largest entry after a seq.
	LargestEntry func(after uint64) int64
	// Sparing has no effect: every file is checked one key at a time.
	Sparing bool
	// Version of the program, noted in what it writes.
	Version string
	// MayPublish is asked before a snapshot is made, and again before it is published:
	// the cluster's objects may belong to another etcd by then. Nil: they do not.
	MayPublish func(context.Context) error
	// Keys open what is encrypted. Nil: that is refused, with the name of the key that it takes.
	Keys *keyring.Keys
	// Encrypt encrypts the snapshots that are made, under their shard's data key.
	Encrypt bool
	// Logger is told of snapshots that are refused. Nil: nothing is logged.
	Logger *slog.Logger
}

// Repo is the snapshots of one cluster. It is safe for concurrent use and owns
// no goroutine beyond its calls.
type Repo struct {
	store   *s3segments.Store
	cluster string
	o       Options
	log     *slog.Logger
	now     func() time.Time
	part    int64 // bytes of one ranged download
	// save writes a file; tests damage what it writes.
	save func(io.Writer, *keyspace.Keyspace, rdb.SaveOptions) (int64, error)
	// freeMemory is memlimit.Free, except in tests.
	freeMemory func() int64
}

// Open names the snapshots of the cluster whose objects store holds; it makes no
// request. The store stays the caller's.
func Open(store *s3segments.Store, cluster string, o Options) *Repo {
	if o.Parallel <= 0 {
		o.Parallel = 4
	}
	if o.MergeMemory <= 0 {
		o.MergeMemory = 64 << 20
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.MayPublish == nil {
		o.MayPublish = func(context.Context) error { return nil }
	}
	if o.Keys == nil {
		o.Keys = keyring.New(nil, store, cluster)
	}
	o.Keyspace.Grows = o.Keyspace.Databases == 0
	return &Repo{store: store, cluster: cluster, o: o, log: o.Logger, now: time.Now, part: 8 << 20, save: rdb.Save, freeMemory: memlimit.Free}
}

// table is what effects are replayed with. Built once, since rows are
// completed in place.
var table = sync.OnceValue(func() *command.Table {
	return command.NewTable(command.Data(), command.LibraryEffects(), command.ImportEffects())
})

// Summary is a snapshot as List finds it.
type Summary struct {
	Name     string
	Manifest *Manifest // nil when Err is set
	// Err says why the manifest cannot be used: ErrDamaged, s3segments.ErrUnreadable or ErrNewerFormat.
	Err error
	// Damage is what a scrub has found wrong with the snapshot's objects: ErrDamaged, s3segments.ErrUnreadable, or nil.
	Damage error

	published time.Time // by the store's clock
}

// listParallel is how many manifests are read at once.
const listParallel = 8

// List reads the manifests of all published snapshots, the newest data first; those
// that cannot be read come last. It does not look at the data.
func (r *Repo) List(ctx context.Context) ([]Summary, error) {
	return r.listIn(ctx, prefix, func(string) bool { return true })
}

// listIn is List of the snapshots whose keys have a prefix and whose names are wanted.
func (r *Repo) listIn(ctx context.Context, keys string, wanted func(name string) bool) ([]Summary, error) {
	var names []string
	listing := damage.Listing{}
	err := r.store.List(ctx, keys, func(o s3segments.ObjectInfo) error {
		listing[o.Key] = o
		if name, file, ok := nameOf(o.Key); ok && "/"+file == manifestFile && wanted(name) {
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	found := make([]Summary, len(names))
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(listParallel)
	for i, name := range names {
		g.Go(func() error {
			m, err := r.Show(gctx, name)
			if Classify(err) == s3segments.FaultOutage && !errors.Is(err, ErrNewerFormat) {
				return err
			}
			found[i] = Summary{Name: name, Manifest: m, Err: err, published: listing[manifestKey(name)].LastModified}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	// One that was removed since it was listed is not there any more.
	found = slices.DeleteFunc(found, func(s Summary) bool { return errors.Is(s.Err, ErrNotFound) })
	slices.SortFunc(found, newestFirst)
	return found, r.markDamaged(ctx, listing, found)
}

func newestFirst(a, b Summary) int {
	switch {
	case a.Manifest == nil && b.Manifest == nil:
		return strings.Compare(a.Name, b.Name)
	case a.Manifest == nil:
		return 1
	case b.Manifest == nil:
		return -1
	}
	if c := b.Manifest.AsOf().Compare(a.Manifest.AsOf()); c != 0 {
		return c
	}
	return strings.Compare(b.Name, a.Name)
}

// Show reads a snapshot's manifest. Errors: ErrBadName, ErrNotFound, ErrDamaged,
// ErrNewerFormat.
func (r *Repo) Show(ctx context.Context, name string) (*Manifest, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	b, err := r.store.GetRange(ctx, manifestKey(name), 0, maxManifest+1)
	switch {
	case errors.Is(err, s3segments.ErrNotFound):
		return nil, fmt.Errorf("%w: %s", ErrNotFound, name)
	case errors.Is(err, s3segments.ErrDamaged):
		return nil, fmt.Errorf("%w: manifest of %s: %w", ErrDamaged, name, err)
	case err != nil:
		return nil, fmt.Errorf("read the manifest of snapshot %s: %w", name, err)
	case len(b) > maxManifest:
		return nil, fmt.Errorf("%w: manifest of %s is larger than %d bytes", ErrDamaged, name, maxManifest)
	}
	m, err := parseManifest(name, b)
	if err == nil && m.Cluster != r.cluster {
		return nil, fmt.Errorf("%w: manifest of %s belongs to cluster %q, not %q", ErrDamaged, name, m.Cluster, r.cluster)
	}
	return m, err
}

// unfinishedAge is how long a snapshot without a manifest is left alone: it may be
// the work of a snapshotter that still runs.
const unfinishedAge = time.Hour

// Remove deletes a snapshot: its manifest first, so that nobody meets a snapshot
// without its data. What a snapshotter left behind that did not get to the
// manifest is deleted once it is an hour old; before that Remove answers
// ErrNameTaken. Error: ErrNotFound when there is nothing.
func (r *Repo) Remove(ctx context.Context, name string) error {
	if err := r.checkNoRepairIsUndone(ctx, name); err != nil {
		return err
	}
	return r.remove(ctx, name, false)
}

// RemoveAbandoned is Remove for a caller who knows that no process is creating the snapshot. It does not wait an hour,
// and also removes the snapshot of a Repair, which Remove refuses while the log continues from it.
func (r *Repo) RemoveAbandoned(ctx context.Context, name string) error {
	return r.remove(ctx, name, true)
}

func (r *Repo) remove(ctx context.Context, name string, abandoned bool) error {
	if err := CheckName(name); err != nil {
		return err
	}
	published := false
	var data []string
	var newest time.Time
	err := r.store.List(ctx, prefix+name+"/", func(o s3segments.ObjectInfo) error {
		if o.Key == manifestKey(name) {
			published = true
			return nil
		}
		data = append(data, o.Key)
		if o.LastModified.After(newest) {
			newest = o.LastModified
		}
		return nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("remove snapshot %s: %w", name, err)
	case !published && len(data) == 0:
		return fmt.Errorf("%w: %s", ErrNotFound, name)
	case !published && !abandoned && r.now().Sub(newest) < unfinishedAge:
		return fmt.Errorf("%w: %s is being created, or was abandoned less than %v ago; if no process is creating it, add --force", ErrNameTaken, name, unfinishedAge)
	case published:
		if err := r.store.Delete(ctx, manifestKey(name)); err != nil {
			return fmt.Errorf("remove snapshot %s: %w", name, err)
		}
	}
	if err := r.store.Delete(ctx, data...); err != nil {
		return fmt.Errorf("remove the data of snapshot %s: %w", name, err)
	}
	return nil
}
