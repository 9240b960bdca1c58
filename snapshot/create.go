package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Source is a shard that a snapshot is made of.
type Source struct {
	Shard int
	Slots string // hash slots it owns unless its log says otherwise, as in "0-16383"
	Head  Head
}

// CreateOptions say what snapshot to make.
type CreateOptions struct {
	Name   string // see CheckName; "" is DefaultName
	Source string // see Manifest
	Shards []Source
	// UpTo is the last entry to take in, for a snapshot of one shard. 0 is all
	// that is committed when Create begins.
	UpTo uint64
	// At is a moment in its place: all writes that were acknowledged before it are taken in, and
	// none that was sent after it, by the primaries' clocks and to the millisecond. Where a clock
	// went back over it only the first holds, and Stepped, which may be nil, is told so in words
	// that name the entries to choose from.
	At      time.Time
	Stepped func(note string)
	// TempDir is where the files are written before they are uploaded; "" is the
	// system's. It needs room for the largest shard's file and the log since its last snapshot.
	TempDir string
	// Progress is told how far it has come, a few times a second. May be nil.
	Progress func(Progress)
	Resource string // see Manifest
}

// Create makes a snapshot away from the serving nodes: it merges the newest good
// snapshot with segments and head up to a chosen entry, each checked to follow
// the one before, writes an RDB file, reads that file back from disk and compares
// digests, uploads it, reads it back from S3, and publishes the manifest last. Until
// then nobody can see the snapshot; when Create fails it takes away what it uploaded.
//
// Its memory does not grow with the data: see Options.MergeMemory.
//
// Errors: ErrBadName, ErrNameTaken, ErrNotRestorable, ErrOutOfReach, ErrBeyondLog,
// *HistoryError, ErrNewerFormat, *s3segments.MissingError,
// *s3segments.DamagedError, etcdfence.ErrNotInitialized.
func (r *Repo) Create(ctx context.Context, o CreateOptions) (*Manifest, error) {
	m := r.newManifest(o)
	o.Name = m.Name
	if err := r.create(ctx, o, m); err != nil {
		return nil, fmt.Errorf("create snapshot %s: %w", m.Name, err)
	}
	return m, nil
}

// newManifest begins the manifest of a snapshot.
func (r *Repo) newManifest(o CreateOptions) *Manifest {
	created := r.now().UTC()
	if o.Name == "" {
		o.Name = DefaultName(created)
	}
	return &Manifest{
		Format: ManifestFormat, Name: o.Name, Cluster: r.cluster, Engine: level.Engine(level.First),
		WrittenBy: "redoubt " + r.o.Version, CreatedAt: created, Source: o.Source, Resource: o.Resource,
	}
}

func (r *Repo) create(ctx context.Context, o CreateOptions, m *Manifest) (err error) {
	if err := r.checkCreate(ctx, o); err != nil {
		return err
	}
	p, targets := newMeter(o.Progress), make([]target, len(o.Shards))
	for i, s := range o.Shards {
		if targets[i], err = r.locate(ctx, s, point{o.UpTo, o.At}, p); err != nil {
			return fmt.Errorf("shard %d: %w", s.Shard, err)
		}
		if note := targets[i].note; note != "" && o.Stepped != nil {
			o.Stepped(note)
		}
	}
	orders := make([]order, len(o.Shards))
	for i, s := range o.Shards {
		orders[i] = order{Source: s, target: targets[i]}
	}
	p.expect(createSteps(r.workloads(ctx, p, orders...)))
	return r.storeAll(ctx, m, o.TempDir, len(o.Shards), p, func(i int, dir string) error {
		return r.createShard(ctx, o.Shards[i], targets[i], dir, m, p)
	})
}

// storeAll calls store for each of a snapshot's files, with a directory for it, and then publishes m.
func (r *Repo) storeAll(ctx context.Context, m *Manifest, temp string, files int, p *meter, store func(i int, dir string) error) (err error) {
	dir, done, err := tempDir(temp)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	for i := range files {
		if err := store(i, dir); err != nil {
			return errors.Join(err, r.takeBack(ctx, m))
		}
	}
	p.end()
	m.VerifiedAt = r.now().UTC()
	// From here on nothing is taken back: the manifest may get there although
	// the answer is lost.
	return r.publish(ctx, m)
}

func (r *Repo) checkCreate(ctx context.Context, o CreateOptions) error {
	if len(o.Shards) == 0 || o.UpTo > 0 && len(o.Shards) > 1 {
		return fmt.Errorf("%d shards and last entry %d: specify at least one shard, and exactly one if a last entry is set", len(o.Shards), o.UpTo)
	}
	seen := map[int]bool{}
	for _, s := range o.Shards {
		if seen[s.Shard] || s.Head == nil || s.Shard < 0 || s.Shard > maxShard {
			return fmt.Errorf("shard %d is listed twice, is out of range or has no log", s.Shard)
		}
		seen[s.Shard] = true
	}
	return r.checkFree(ctx, o.Name)
}

// checkFree checks that a snapshot may be published under a name.
func (r *Repo) checkFree(ctx context.Context, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	if err := r.o.MayPublish(ctx); err != nil {
		return err
	}
	_, err := r.store.Head(ctx, manifestKey(name))
	switch {
	case err == nil:
		return fmt.Errorf("%w: snapshot %s already exists", ErrNameTaken, name)
	case errors.Is(err, s3segments.ErrNotFound):
		return nil
	}
	return err
}

// createShard makes, checks and stores one shard's file and adds it to m.
func (r *Repo) createShard(ctx context.Context, src Source, t target, dir string, m *Manifest, p *meter) error {
	if err := (builder{r, dir, p}).store(ctx, order{Source: src, target: t}, m); err != nil {
		return err
	}
	part := &m.Shards[len(m.Shards)-1]
	part.LogFrom = t.history.logFrom(t.upTo)
	if t.past {
		return r.date(ctx, m, part, t.at)
	}
	return nil
}

// writeChecked writes and checks the file of a shard whose data is st, and closes st.
func (r *Repo) writeChecked(ctx context.Context, st *replay, src Source, file *scratch, m *Manifest, p *meter) (Shard, error) {
	p.phase(Progress{Phase: PhaseWrite, Shard: src.Shard, TotalBytes: st.keys.Size()})
	s, err := r.writeFile(ctx, st, file, src.Shard, src.Slots, m.CreatedAt, p)
	if err != nil {
		return s, fmt.Errorf("write shard %d to %s: %w", src.Shard, file.path, err)
	}
	err = r.checkFile(ctx, file, &s, p)
	return s, err
}

// replayTo builds a shard's data in memory, as it was after entry upTo.
func (r *Repo) replayTo(ctx context.Context, src Source, upTo uint64, p *meter) (*replay, error) {
	l := r.shardLog(src.Shard, src.Head)
	return retryAfterCleanUp(r.log, src.Shard, func() (*replay, error) {
		st, _, refused, err := r.base(ctx, src.Shard, upTo, r.o.Keyspace, p)
		if err != nil {
			return nil, err
		}
		p.phase(Progress{Phase: PhaseReplay, Shard: src.Shard, TotalEntries: seqRange(st.pos, upTo)})
		st.applied = func(*wal.Entry) { p.entry() }
		if err := l.advance(ctx, st, upTo); err != nil {
			st.close()
			return nil, fmt.Errorf("from %s: %w", st.from, errors.Join(append([]error{err}, refused...)...))
		}
		return st, nil
	})
}

// takeBackTime bounds the clean-up after a failure; what it does not reach is an
// orphan that PlanGC finds.
const takeBackTime = 30 * time.Second

// takeBack deletes the files of a snapshot that will not be published.
func (r *Repo) takeBack(ctx context.Context, m *Manifest) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), takeBackTime)
	defer cancel()
	keys := make([]string, len(m.Shards))
	for i := range m.Shards {
		keys[i] = m.Shards[i].RDB.Key
	}
	return r.store.Delete(ctx, keys...)
}
