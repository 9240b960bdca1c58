package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/wal"
)

// asidePrefix is the folder for histories that were given up. Nodes, clean-ups and
// recovery look for nothing there.
const asidePrefix = bucketkeys.Aside

// Aside is a part of the log, or another history, that is given up and kept.
type Aside struct {
	// First and Last are the entries of the log that are kept, with some before the
	// place where the histories part. 0: none, only snapshots.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Name and URL say where it is, once it is there.
	Name string `json:"name,omitempty"`
	URL  string `json:"url,omitempty"`
}

// ReadAside calls fn for the log entries of a shard that were put aside under a name, in
// order and checked as those of a log are. Where there is a gap between them it goes on
// behind it. Errors: ErrNotFound, and those of s3segments.Shard.ReadSegments.
func (r *Repo) ReadAside(ctx context.Context, name string, shard int, fn func(*wal.Entry) error) error {
	if err := CheckName(name); err != nil {
		return err
	}
	l := s3segments.NewShard(r.store.Folder(asidePrefix+name), shard)
	infos, err := l.List(ctx)
	if err != nil {
		return err
	}
	if len(infos) == 0 {
		return fmt.Errorf("%w: no log of shard %d was set aside as %s", ErrNotFound, shard, name)
	}
	next := uint64(0)
	for _, s := range infos { // in the order of their first entries
		if s.Last < next {
			continue
		}
		from := max(next, s.First)
		base, err := l.PositionAt(ctx, s, from-1)
		if err != nil {
			return err
		}
		end := s3segments.Extent(infos, from)
		if _, err := l.ReadSegments(ctx, infos, base, end, fn); err != nil {
			return err
		}
		next = end + 1
	}
	return nil
}

// PutAside keeps what a recovery gives up: copies of the objects, and with head the
// entries that are in etcd alone, as segments; last a note of the recovery. It deletes
// nothing. When it returns, all of it is durable, and rec.Aside says where.
func (r *Repo) PutAside(ctx context.Context, rec *Recovered, state etcdfence.State, head Head) error {
	if len(rec.BeyondSegments)+len(rec.BeyondSnapshots) == 0 && head == nil {
		return nil
	}
	name := DefaultName(r.now().UTC())
	if rec.Aside == nil {
		rec.Aside = &Aside{}
	}
	rec.Aside.Name, rec.Aside.URL = name, r.store.URL(asidePrefix+name+"/")
	if err := r.putAside(ctx, rec, state, head, r.store.Folder(asidePrefix+name)); err != nil {
		return fmt.Errorf("set aside the discarded data of shard %d: %w", rec.Shard, err)
	}
	return nil
}

func (r *Repo) putAside(ctx context.Context, rec *Recovered, state etcdfence.State, head Head, to *s3segments.Store) error {
	if head != nil {
		if err := keepHead(ctx, s3segments.NewShard(to, rec.Shard), state, head); err != nil {
			return err
		}
	}
	for _, key := range rec.givenUp() {
		if err := r.copyAside(ctx, key, to); err != nil {
			return err
		}
	}
	b, err := json.MarshalIndent(rec, "", "  ")
	if err != nil {
		return err
	}
	return to.Put(ctx, recoveryKey(rec.Shard), append(b, '\n'), s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{
		"kind": "recovery", "engine": "redoubt", "cluster": r.cluster,
	}})
}

// keepHead stores the entries of a log head as segments.
func keepHead(ctx context.Context, to *s3segments.Shard, state etcdfence.State, head Head) error {
	return to.Keep(ctx, state.Sealed.Position(), func(fn func(*wal.Entry) error) error {
		return head.ReadHead(ctx, state.Sealed.Seq+1, state.Tail, func(e *wal.Entry, _ int) error { return fn(e) })
	})
}

// givenUp returns the keys of the objects that Discard deletes, each manifest after its files.
func (r *Recovered) givenUp() (keys []string) {
	for _, o := range r.BeyondSegments {
		keys = append(keys, o.Key)
	}
	for _, s := range r.BeyondSnapshots {
		for _, f := range s.Files {
			keys = append(keys, f.Key)
		}
		keys = append(keys, manifestKey(s.Name))
	}
	return keys
}

// recoveryKey is where a folder of what was put aside has the Recovered that it is of.
func recoveryKey(shard int) string { return fmt.Sprintf("recovery-%04d.json", shard) }

// copyAside copies an object under the same key. One that is there was put there from
// the head and holds the same entries.
func (r *Repo) copyAside(ctx context.Context, key string, to *s3segments.Store) (err error) {
	info, err := r.store.Head(ctx, key)
	if errors.Is(err, s3segments.ErrNotFound) {
		r.log.Warn("cannot put an object aside: it no longer exists", "object", key)
		return nil
	}
	if err != nil {
		return err
	}
	f, err := os.CreateTemp("", "redoubt-aside-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	body, err := r.download(ctx, File{Key: key, Size: info.Size}, nil)
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.Copy(diskspace.Writer(f), body)
	if errors.Is(err, s3segments.ErrDamaged) {
		r.log.Warn("cannot put an object aside: it is damaged", "object", key, "err", err)
		return nil
	}
	if err != nil {
		return err
	}
	err = to.PutFile(ctx, key, f, info.Size, s3segments.PutOptions{IfNoneMatch: true, Metadata: info.Metadata})
	if errors.Is(err, s3segments.ErrExists) {
		return nil
	}
	return err
}

// Interrupted is the recovery that etcd was changed by already and that has not deleted
// all it gave up and put aside: Discard ends it. Nil: there is none.
func (r *Repo) Interrupted(ctx context.Context, p *Parting) (*Recovered, error) {
	if p.Stored.Empty() {
		return nil, nil
	}
	recoveries, err := r.recoveries(ctx, p.Shard, p.State.Sealed.EpochBase)
	for _, rec := range recoveries {
		if rec.gaveUp(&p.Stored) {
			return rec, nil
		}
	}
	return nil, err
}

// recoveries are those by which a shard got its epoch base and that put something aside.
// Each recovery has a base of its own.
func (r *Repo) recoveries(ctx context.Context, shard int, epochBase int64) ([]*Recovered, error) {
	var notes []string
	err := r.store.List(ctx, asidePrefix, func(o s3segments.ObjectInfo) error {
		if path.Base(o.Key) == recoveryKey(shard) {
			notes = append(notes, o.Key)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var found []*Recovered
	for _, key := range notes {
		b, err := r.store.Get(ctx, key)
		if err != nil {
			return nil, err
		}
		rec := &Recovered{}
		if err := json.Unmarshal(b, rec); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, r.store.URL(key), err)
		}
		if rec.EpochBase == epochBase {
			found = append(found, rec)
		}
	}
	return found, nil
}

// gaveUp tells whether a recovery gave up all that a history has in object storage.
func (r *Recovered) gaveUp(b *Branch) bool {
	for _, s := range b.Segments {
		if !r.gaveUpSegment(s) {
			return false
		}
	}
	for _, s := range b.Snapshots {
		if !slices.ContainsFunc(r.BeyondSnapshots, func(o PlanSnapshot) bool { return o.Name == s.Name && o.CreatedAt.Equal(s.Manifest.CreatedAt) }) {
			return false
		}
	}
	return true
}

func (r *Recovered) gaveUpSegment(s s3segments.SegmentInfo) bool {
	return slices.ContainsFunc(r.BeyondSegments, func(o PlanObject) bool { return o.Key == s.Key && o.Size == s.Size })
}

// KeepEtcd is the recovery that goes on with the log that etcd has and gives up what
// object storage has beside it.
func (r *Repo) KeepEtcd(ctx context.Context, p *Parting, head Head) (*Recovered, error) {
	rec := &Recovered{
		Shard: p.Shard, KeptEtcd: true, EpochBase: p.Epochs,
		Position: Position(p.State.Sealed.Position()), EntryTime: p.State.Sealed.Time,
	}
	rec.giveUp(&p.Stored, p.State, "of the history that object storage had before etcd was put back")
	if p.State.Tail == p.State.Sealed.Seq {
		return rec, nil
	}
	err := head.ReadHead(ctx, p.State.Tail, p.State.Tail, func(e *wal.Entry, _ int) error {
		rec.Position, rec.EntryTime = Position(e.Position()), time.UnixMilli(e.Time).UTC()
		return nil
	})
	return rec, err
}
