package snapshot

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// watched ends reading or writing when its context ends, and counts bytes.
type watched struct {
	ctx context.Context
	r   io.Reader
	w   io.Writer
	p   *meter
}

func (w watched) Write(b []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	n, err := w.w.Write(b)
	w.p.bytes(int64(n))
	return n, err
}

func (w watched) Read(b []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	n, err := w.r.Read(b)
	w.p.bytes(int64(n))
	return n, err
}

// watchedAt reports how far a file has been read.
type watchedAt struct {
	r io.ReaderAt
	p *meter
}

func (w watchedAt) ReadAt(b []byte, offset int64) (int, error) {
	n, err := w.r.ReadAt(b, offset)
	w.p.reached(offset + int64(n))
	return n, err
}

// engineOf is the engine version that data needs which was made from a log of a level. Up to level.Regions,
// that depends on what the data holds now. Earlier versions skip shard state, which they never had, but they must
// not ignore a shard's ownership.
func engineOf(ks *keyspace.Keyspace, more merge.Count, at int) int {
	definitions := level.First
	for _, d := range ks.Indexes().All() {
		definitions = max(definitions, schema.Level(d.Args))
	}
	switch {
	case at > level.Regions:
		at = max(at, definitions) // imported ones come from no log
	case definitions >= level.IndexOptions:
		at = definitions
	case len(unacceptedIndexes(ks)) > 0:
		at = level.IndexFailures
	case ks.Ownership() != nil:
		at = level.Slots
	case ks.Indexes().Len() > 0:
		at = level.Indexes
	case more.Documents > 0 || ks.HasJSON():
		at = level.JSON
	case more.DeliveryStreams > 0 || ks.HasDeliveryState():
		at = level.StreamDelivery
	case more.ExpiringHashes > 0 || ks.HasExpiringFields() || ks.Import() != nil:
		at = level.Imports
	case ks.Libraries().Len() > 0:
		at = level.Functions
	default:
		at = level.First
	}
	return level.Engine(at)
}

// writeFile writes the data of st to a file, describes it, and closes st.
func (r *Repo) writeFile(ctx context.Context, st *replay, file *scratch, shard int, slots string, created time.Time, p *meter) (Shard, error) {
	s := Shard{Shard: shard, Position: Position(st.pos), EntryTime: entryTime(st.entryTime), Engine: engineOf(st.ks, st.keys.Total(), st.level)}
	s.describeSlots(st.ks, slots)
	s.countWith(st.ks, &st.keys.Summary)
	o := s.saveOptions(created)
	written := p
	if st.keys.Size() > 0 {
		// The size of the records is known, and that of the file is not.
		st.keys.Watch(p.bytes)
		written = nil
	}
	o.Sections = st.keys.Drain()
	var err error
	s.RDB, err = file.write(func(w io.Writer) error {
		_, err := r.save(watched{ctx: ctx, w: w, p: written}, st.ks, o)
		return err
	})
	st.close()
	return s, err
}

// storeFile stores a shard's checked file, which s describes, and adds it to m.
func (r *Repo) storeFile(ctx context.Context, s Shard, file *scratch, m *Manifest, p *meter) error {
	if err := r.describeStored(&s, file); err != nil {
		return err
	}
	p.phase(Progress{Phase: PhaseUpload, Shard: s.Shard, TotalBytes: s.RDB.Size})
	if err := r.upload(ctx, file, m.Name, &s, p); err != nil {
		return fmt.Errorf("upload shard %d: %w", s.Shard, err)
	}
	m.Shards = append(m.Shards, s)
	m.Engine = max(m.Engine, s.Engine)
	p.reached(s.RDB.Size)
	p.phase(Progress{Phase: PhaseReadBack, Shard: s.Shard, TotalBytes: s.RDB.Size})
	if err := r.readBack(ctx, &s, p); err != nil {
		return err
	}
	return os.Remove(file.path)
}

// checkFile reads a written file back from disk and compares it with the data that
// it was written from. It sets s.HasJSON. Error: ErrNotRestorable.
func (r *Repo) checkFile(ctx context.Context, file *scratch, s *Shard, p *meter) error {
	f, err := os.Open(file.path)
	if err != nil {
		return err
	}
	defer f.Close() // only read from
	ks := keyspace.New(r.o.Keyspace)
	defer ks.Close()
	p.phase(Progress{Phase: PhaseCheck, Shard: s.Shard, TotalBytes: s.RDB.Size})
	found, err := inspectFile(watched{ctx: ctx, r: file.content(f), p: p}, s, ks, spoolsIn(ctx, filepath.Dir(file.path)), r.bound(p))
	s.HasJSON = found.Documents > 0
	if err != nil && isDamage(err) {
		return fmt.Errorf("%w: shard %d: %w", ErrNotRestorable, s.Shard, err)
	}
	if o := ks.Ownership(); err == nil && o != nil && o.Shard() != s.Shard { // a node's address was given with another shard
		return fmt.Errorf("%w: the data is of shard %[2]d, not of shard %[3]d: use --shard %[2]d", ErrNotRestorable, o.Shard(), s.Shard)
	}
	return err
}

// upload stores a checked file under its key. Error: ErrNameTaken.
func (r *Repo) upload(ctx context.Context, file *scratch, name string, s *Shard, p *meter) error {
	f, err := os.Open(file.path)
	if err != nil {
		return err
	}
	defer f.Close() // only read from
	s.RDB.Key = rdbKey(name, s.Shard)
	about := map[string]string{
		"kind": "snapshot", "engine": "redoubt", "engine-version": strconv.Itoa(s.Engine), "format": fmt.Sprintf("rdb %d", rdb.VersionFor(s.ExpiringHashes > 0)),
		"cluster": r.cluster, "shard": strconv.Itoa(s.Shard), "snapshot": name,
		"position": s.Position.String(), "keys": strconv.Itoa(s.Keys), "checksum": "sha256:" + s.RDB.SHA256, "digest": s.Digest,
	}
	if s.Encrypted != nil {
		about["format"] += ", encrypted"
		delete(about, "digest")
	}
	err = r.store.PutFile(ctx, s.RDB.Key, watchedAt{file.object(f), p}, s.RDB.Size, s3segments.PutOptions{IfNoneMatch: true, Metadata: about})
	if errors.Is(err, s3segments.ErrExists) {
		return fmt.Errorf("%w: %w", unfinished(name), err)
	}
	return err
}

// unfinished is the ErrNameTaken for a name that has files and no manifest.
func unfinished(name string) error {
	return fmt.Errorf("%w: %[2]s is being created by another process, or was abandoned. "+
		"Use another name or, if that process has exited, run `redoubt snapshot delete --force %[2]s`", ErrNameTaken, name)
}

// refuseUnfinished fails before a snapshot of several shards is built in vain. The files in its way may be of any shard.
func (r *Repo) refuseUnfinished(ctx context.Context, name string) error {
	return r.store.List(ctx, prefix+name+"/", func(s3segments.ObjectInfo) error { return unfinished(name) })
}

// readBack reads a stored file again and compares it with what was sent.
func (r *Repo) readBack(ctx context.Context, s *Shard, p *meter) error {
	err := r.compareStored(ctx, s.RDB, p)
	if err != nil && isDamage(err) {
		return fmt.Errorf("%w: stored object %s: %w", ErrNotRestorable, r.store.URL(s.RDB.Key), err)
	}
	return err
}

// publish makes a snapshot visible. Error: ErrNameTaken.
func (r *Repo) publish(ctx context.Context, m *Manifest) error {
	b, err := m.encode()
	if err != nil {
		return err
	}
	// What cannot be read must not be published.
	if _, err := parseManifest(m.Name, b); err != nil {
		return err
	}
	if err := r.o.MayPublish(ctx); err != nil {
		return err
	}
	err = r.store.Put(ctx, manifestKey(m.Name), b, s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{
		"kind": "snapshot-manifest", "engine": "redoubt", "engine-version": strconv.Itoa(m.Engine),
		"format": strconv.Itoa(m.Format), "cluster": m.Cluster, "snapshot": m.Name, "checksum": fmt.Sprintf("sha256:%x", sha256.Sum256(b)),
	}})
	if errors.Is(err, s3segments.ErrExists) {
		return fmt.Errorf("%w: %s: %w", ErrNameTaken, m.Name, err)
	}
	return err
}

// seqRange is how many entries lie between two places, never below zero.
func seqRange(from wal.Position, to uint64) uint64 { return max(to, from.Seq) - from.Seq }
