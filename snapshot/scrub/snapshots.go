package scrub

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
)

// partSize is how much of a file one request reads.
const partSize = 8 << 20

// partOf returns a shard's part of any snapshot, including one of all shards, or nil.
func partOf(m *snapshot.Manifest, shard int) *snapshot.Shard {
	for i := 0; m != nil && i < len(m.Shards); i++ {
		if m.Shards[i].Shard == shard {
			return &m.Shards[i]
		}
	}
	return nil
}

func (s *survey) checkSnapshots(ctx context.Context) error {
	for _, sum := range s.snapshots {
		part := partOf(sum.Manifest, s.Shard)
		if s.files.Version(bucketkeys.Manifest(sum.Name)) == "" || part == nil && s.files.Version(bucketkeys.SnapshotFile(sum.Name, s.Shard)) == "" {
			continue // removed meanwhile, or of other shards
		}
		intact, err := s.checkSnapshot(ctx, sum, part)
		if err != nil {
			return err
		}
		standIn, err := snapshot.StandIn(ctx, s.repo, s.snapshots, sum, s.Shard)
		if err != nil {
			return err
		}
		m := cmp.Or(sum.Manifest, standIn)
		if part := partOf(m, s.Shard); part != nil && !m.Cut {
			s.bases = append(s.bases, base{sum.Name, part.Position.Seq, intact, m.FromNode, m.Supersedes})
		}
	}
	return nil
}

func (s *survey) checkSnapshot(ctx context.Context, sum snapshot.Summary, part *snapshot.Shard) (intact bool, err error) {
	check := func(kind damage.Kind, key string, obvious bool, read func() error) bool {
		f := damage.Finding{Kind: kind, Key: key, Version: s.files.Version(key), Snapshot: sum.Name}
		i := slices.IndexFunc(s.recorded, func(r damage.Finding) bool { return r.Key == key })
		_, done := s.read[object{key, f.Version}]
		switch {
		case f.Version == "":
			f = missing.describe(f)
		case s.Recheck && !done && i >= 0 && s.recorded[i].Version == f.Version && !s.recorded[i].Unreadable && len(s.repaired) == 0:
			f.Problem = s.recorded[i].Problem // it may be large
		default:
			var p problem
			p, err = s.examine(object{key, f.Version}, obvious || i >= 0, read)
			f = p.describe(f)
		}
		if f.Problem != "" {
			s.add(f)
		}
		return f.Problem == "" && err == nil
	}
	if o := (object{bucketkeys.Manifest(sum.Name), s.files.Version(bucketkeys.Manifest(sum.Name))}); sum.Err != nil && s.read[o].problem == noProblem {
		delete(s.read, o) // it has failed since
	}
	intact = check(damage.Manifest, bucketkeys.Manifest(sum.Name), sum.Err != nil, func() error {
		if sum.Err != nil {
			return sum.Err
		}
		b, _, err := readManifest(ctx, s.Store, sum.Manifest)
		return cmp.Or(err, s.pace(ctx, int64(len(b))))
	})
	intact = intact && part != nil && check(damage.File, part.RDB.Key, s.skipped[part.RDB.Key] && s.files[part.RDB.Key].Size != part.RDB.Size, func() error {
		if size := s.files[part.RDB.Key].Size; size != part.RDB.Size {
			return fmt.Errorf("%w: it has %d bytes instead of %d", errMismatch, size, part.RDB.Size)
		}
		if offset := s.unreadableAt(part.RDB.Key); offset > 0 && offset < part.RDB.Size { // saves reading up to it each time
			if _, err := readPart(ctx, s.Store, part.RDB, offset, nil); err != nil {
				return err
			}
		}
		return s.readFile(ctx, s.Store, part.RDB, io.Discard)
	})
	return intact, err
}

// overtaken reports whether the snapshot that a survey asks for may have been published since its listing.
func (s *survey) overtaken(ctx context.Context) (bool, error) {
	if !s.needsSnapshot {
		return false, nil
	}
	now, err := damage.List(ctx, s.Store, bucketkeys.Snapshots)
	for key := range now {
		name := path.Base(path.Dir(key))
		if key == bucketkeys.Manifest(name) && s.files.Version(key) == "" && now.Version(bucketkeys.SnapshotFile(name, s.Shard)) != "" {
			return true, nil
		}
	}
	return false, err
}

// unreadableAt returns the offset at which a file was last unreadable, or 0.
func (s *survey) unreadableAt(key string) int64 {
	last, done := s.read[object{key, s.files.Version(key)}]
	if i := slices.IndexFunc(s.recorded, func(f damage.Finding) bool { return f.Key == key }); i >= 0 && !done {
		return s.recorded[i].Offset
	}
	return last.offset
}

func readPart(ctx context.Context, store *s3segments.Store, f snapshot.File, offset int64, spare []byte) ([]byte, error) {
	b, err := store.GetRangeInto(ctx, f.Key, offset, min(partSize, f.Size-offset), spare)
	if err != nil {
		return nil, partError{err, offset}
	}
	return b, nil
}

func checksumOf(b []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(b)) }

// readManifest returns a verified manifest as it is stored. Earlier versions recorded no checksum of it, so theirs are
// compared with the metadata of their files.
func readManifest(ctx context.Context, store *s3segments.Store, m *snapshot.Manifest) ([]byte, map[string]string, error) {
	info, err := store.Head(ctx, bucketkeys.Manifest(m.Name))
	if err != nil {
		return nil, nil, err
	}
	b, err := store.Get(ctx, info.Key)
	if want := info.Metadata["checksum"]; err != nil || want == checksumOf(b) {
		return b, info.Metadata, err
	} else if want != "" {
		return nil, nil, errMismatch
	}
	for _, part := range m.Shards {
		file, err := store.Head(ctx, part.RDB.Key)
		if s3segments.Classify(err) == s3segments.FaultOutage {
			return nil, nil, err
		}
		for name, want := range map[string]string{"checksum": "sha256:" + part.RDB.SHA256, "digest": part.Digest, "position": part.Position.String()} {
			if cmp.Or(file.Metadata[name], want) != want {
				return nil, nil, fmt.Errorf("%w: it contradicts the metadata of %s", errMismatch, file.Key)
			}
		}
	}
	return b, info.Metadata, nil
}

// readFile writes a snapshot's file to w, and compares its SHA-256.
func (p *Pass) readFile(ctx context.Context, store *s3segments.Store, f snapshot.File, w io.Writer) (err error) {
	sum := sha256.New()
	var b []byte
	for offset := int64(0); offset < f.Size; offset += partSize {
		if b, err = readPart(ctx, store, f, offset, b); err != nil {
			return err
		}
		for piece := range slices.Chunk(b, 64<<10) { // hashing cannot be preempted, and would delay a node's garbage collector
			sum.Write(piece)
		}
		if _, err := w.Write(b); err != nil {
			return err
		}
		if err := p.pace(ctx, int64(len(b))); err != nil {
			return err
		}
	}
	if fmt.Sprintf("%x", sum.Sum(nil)) != f.SHA256 {
		return errMismatch
	}
	return nil
}
