package scrub

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"os"
	"slices"

	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// Repair says where a Pass finds intact copies.
type Repair struct {
	From *s3segments.Store
	// TempDir holds one file at a time. Empty: the system's temporary directory.
	TempDir string
	// Metadata returns the user metadata for a manifest, given that of its copy.
	Metadata func(map[string]string) map[string]string
	Logger   *slog.Logger
}

// repair repairs what the other bucket has an intact copy of. The lack of one is no error.
func (s *survey) repair(ctx context.Context) (failed error) {
	for _, f := range s.found {
		err := s3segments.ErrNotFound
		switch f.Kind {
		case damage.File:
			err = s.repairFile(ctx, f)
		case damage.Manifest:
			err = s.repairManifest(ctx, f)
		case damage.DataKey:
			if f.Key == s.publishedKey() {
				err = s.put(ctx, f.Key, bytes.NewReader(s.want.DataKey), int64(len(s.want.DataKey)), nil)
			}
		case damage.Log, damage.Gap:
			err = s.repairLog(ctx, f)
			if problem, _ := problemOf(err); problem != noProblem && f.Critical {
				err = s.bridge(ctx, f)
			}
		}
		if err == nil {
			s.repaired = append(s.repaired, f)
			s.Repair.Logger.Warn("repaired damage in object storage", "bucket", s.Store.URL(""), "damage", f.String())
		} else if _, err := problemOf(err); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%v: %w", f, err))
		}
	}
	return failed
}

// put stores verified bytes. The next survey reads them back.
func (s *survey) put(ctx context.Context, key string, body io.ReaderAt, size int64, metadata map[string]string) error {
	existing, err := damage.List(ctx, s.Store, key)
	if err = cmp.Or(err, s.Guard(ctx)); err != nil {
		return err
	}
	maps.DeleteFunc(s.read, func(o object, _ outcome) bool { return o.key == key })
	return s.Store.PutFile(ctx, key, body, size, s3segments.PutOptions{IfNoneMatch: existing.Version(key) == "", Metadata: metadata})
}

func (s *survey) repairFile(ctx context.Context, f damage.Finding) error {
	i := slices.IndexFunc(s.snapshots, func(sum snapshot.Summary) bool { return sum.Name == f.Snapshot })
	m := s.snapshots[i].Manifest
	want := partOf(m, s.Shard).RDB
	info, err := s.Repair.From.Head(ctx, f.Key)
	if err != nil {
		return err
	}
	if err := diskspace.Check(s.Repair.TempDir, want.Size); err != nil {
		return err
	}
	file, err := os.CreateTemp(s.Repair.TempDir, "redoubt-repair-")
	if err != nil {
		return err
	}
	defer file.Close()
	if err := cmp.Or(os.Remove(file.Name()), s.readFile(ctx, s.Repair.From, want, diskspace.Writer(file))); err != nil {
		return err
	}
	if now, err := s.repo.Show(ctx, m.Name); err != nil || !now.CreatedAt.Equal(m.CreatedAt) {
		return cmp.Or(err, snapshot.ErrNotFound) // removed or replaced during the download
	}
	return s.put(ctx, f.Key, file, want.Size, info.Metadata)
}

func (s *survey) repairManifest(ctx context.Context, f damage.Finding) error {
	m, err := openRepo(s.Repair.From).Show(ctx, f.Snapshot)
	if err != nil {
		return err
	}
	b, metadata, err := readManifest(ctx, s.Repair.From, m)
	for i := 0; err == nil && i < len(m.Shards); i++ {
		err = s.readFile(ctx, s.Store, m.Shards[i].RDB, io.Discard)
	}
	if err != nil {
		return err
	}
	if own, err := s.Store.Head(ctx, f.Key); err != nil || cmp.Or(own.Metadata["checksum"], checksumOf(b)) != checksumOf(b) {
		return cmp.Or(err, errMismatch)
	}
	return s.put(ctx, f.Key, bytes.NewReader(b), int64(len(b)), s.Repair.Metadata(metadata))
}

// repairLog copies the segments that lead to the running checksum at the end of a hole.
func (s *survey) repairLog(ctx context.Context, f damage.Finding) error {
	other := s3segments.NewShard(s.Repair.From, s.Shard)
	infos, err := other.ListRange(ctx, f.First, f.Last)
	if err != nil {
		return err
	}
	end, err := s.positionAt(ctx, f.Last)
	if err == nil && end.Seq == 0 && f.Key != "" { // the last segment: only its metadata is left
		var own s3segments.ObjectInfo
		own, err = s.Store.Head(ctx, f.Key)
		end, _ = own.Position() // or no path is found
	}
	if err != nil {
		return err
	}
	path, err := other.PathTo(ctx, infos, f.First, end)
	if len(path) == 0 || path[0].First > f.First {
		return cmp.Or(err, s3segments.ErrNotFound)
	}
	for _, i := range slices.Backward(path) {
		if end, err = s.copySegment(ctx, i.Key, end); err != nil {
			return err
		}
	}
	return nil
}

// copySegment copies a segment whose entries lead to end, and returns the position before them.
func (s *survey) copySegment(ctx context.Context, key string, end wal.Position) (none wal.Position, _ error) {
	info, err := s.Repair.From.Head(ctx, key)
	if err != nil {
		return none, err
	}
	b, err := s.Repair.From.Get(ctx, key)
	if err = cmp.Or(err, s.pace(ctx, info.Size)); err != nil {
		return none, err
	}
	r, err := s3segments.NewReader(b)
	if err != nil {
		return none, err
	}
	if at, err := r.Read(r.Header().Base, end.Seq, func(*wal.Entry) error { return nil }); err != nil || at != end {
		return none, errors.Join(errMismatch, err)
	}
	return r.Header().Base, s.put(ctx, key, bytes.NewReader(b), int64(len(b)), info.Metadata)
}

// bridge copies a snapshot from which the local log continues after a hole.
func (s *survey) bridge(ctx context.Context, f damage.Finding) error {
	job := snapshot.Copy{From: openRepo(s.Repair.From), To: s.Store, TempDir: s.Repair.TempDir}
	job.Publish = func(ctx context.Context, key string, b []byte, metadata map[string]string) error {
		if err := s.Guard(ctx); err != nil {
			return err
		}
		return s.Store.Put(ctx, key, b, s3segments.PutOptions{IfNoneMatch: true, Metadata: s.Repair.Metadata(metadata)})
	}
	bases, err := snapshot.Bases(ctx, job.From, s.Shard, math.MaxUint64)
	for _, m := range bases {
		at := wal.Position(partOf(m, s.Shard).Position)
		if at.Seq < f.Last || !m.Moment.IsZero() || s.files.Version(bucketkeys.Manifest(m.Name)) != "" {
			continue
		}
		if own, err := s.positionAt(ctx, at.Seq); err != nil {
			return err
		} else if own != at {
			continue
		}
		_, _, err := readManifest(ctx, s.Repair.From, m)
		if err == nil {
			err = job.Run(ctx, m)
		}
		if problem, err := problemOf(err); problem == noProblem {
			return err
		}
	}
	return cmp.Or(err, s3segments.ErrNotFound)
}
