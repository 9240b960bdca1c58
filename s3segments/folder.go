package s3segments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/wal"
)

// Folder is a Store of the same cluster whose objects are below a folder of this one's.
// What is there is laid out as a cluster's objects are, and none of them is the cluster's.
func (s *Store) Folder(name string) *Store {
	return &Store{
		backend: s.backend, root: s.root, http: s.http, bucket: s.bucket, prefix: s.prefix + name + "/", cluster: s.cluster, keys: s.keys, traffic: s.traffic,
		beforeDelete: s.beforeDelete, attempts: s.attempts, timeout: s.timeout, backoff: s.backoff, log: s.log, metrics: s.metrics,
	}
}

// PathTo picks the segments that lead from entry down to a place in the log, in order, by
// the running checksums in their headers and not by their names: where there are two
// histories, these are of the one that leads there.
//
// Errors: wal.ErrNewerFormat, those of S3.
func (s *Shard) PathTo(ctx context.Context, infos []SegmentInfo, down uint64, end wal.Position) ([]SegmentInfo, error) {
	var path []SegmentInfo
	for end.Seq >= down && end.Seq > 0 {
		var found *SegmentInfo
		for _, info := range infos {
			if info.Last != end.Seq {
				continue
			}
			h, err := s.Header(ctx, info)
			if MissingOrDamaged(err) {
				continue
			}
			if err != nil {
				return nil, err
			}
			if h.End == end {
				found, end = &info, h.Base
				break
			}
		}
		if found == nil {
			break
		}
		path = append([]SegmentInfo{*found}, path...)
	}
	return path, nil
}

// Keep stores the entries that read delivers, which follow base, as segments of at most
// about DefaultSegmentSize. What is there already, of the same entries, stays as it is.
func (s *Shard) Keep(ctx context.Context, base wal.Position, read func(fn func(*wal.Entry) error) error) error {
	var w *Writer
	put := func() error {
		body, h, err := w.Finish()
		if err != nil {
			return err
		}
		info := SegmentInfo{Key: segmentKey(s.n, h.First(), h.Last(), h.Epoch), First: h.First(), Last: h.Last(), Epoch: h.Epoch}
		err = s.store.Put(ctx, info.Key, body, PutOptions{IfNoneMatch: true, Metadata: h.metadata(body)})
		if errors.Is(err, ErrExists) {
			if end, perr := s.PositionAt(ctx, info, info.Last); perr == nil && end == h.End {
				return nil
			}
		}
		return err
	}
	err := read(func(e *wal.Entry) error {
		if w == nil {
			w = NewWriter(Header{Cluster: s.store.cluster, Shard: s.n, Epoch: e.Epoch, Base: base, Created: time.UnixMilli(e.Time)})
		}
		if err := w.Add(e); err != nil {
			return err
		}
		if w.Size() < DefaultSegmentSize {
			return nil
		}
		err := put()
		base, w = e.Position(), nil
		return err
	})
	if err == nil && w != nil {
		err = put()
	}
	if err != nil {
		return fmt.Errorf("copy the entries after %v: %w", base, err)
	}
	return nil
}
