package s3segments

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// A log grows at its end, so who has compared the old segments once need not list them again. The
// exception is a primary whose etcd was put back to an earlier state: it seals a second history in
// among them. That takes a new term, so each term looks whether its first segment has come late,
// and leaves a note where every listing ends.

const lateSuffix = ".note"

// latePrefix begins the keys of the notes, which sort after all segments.
func latePrefix(shard int) string { return bucketkeys.Segments(shard) + "late-" }

// noteIfLate leaves a note if a segment begins after the one under key does. That one must be
// stored already: whoever lists after a later one has appeared then finds it without a note.
func (s *Shard) noteIfLate(ctx context.Context, key string, first uint64) error {
	later, found, err := s.firstFrom(ctx, first+1)
	if err != nil || !found {
		return err
	}
	err = s.store.Put(ctx, latePrefix(s.n)+path.Base(key)+lateSuffix, []byte(key+" was stored after "+later.Key+"\n"),
		PutOptions{IfNoneMatch: true, Metadata: map[string]string{"kind": "late-segment", "engine": engine, "cluster": s.store.cluster}})
	if errors.Is(err, ErrExists) {
		return nil
	}
	return err
}

// ListRecent is ListFrom for who has seen all segments before the one that begins with entry
// first. enough is false if there may be others among these by now: List has them all.
func (s *Shard) ListRecent(ctx context.Context, first uint64) (infos []SegmentInfo, enough bool, err error) {
	var late []string
	err = s.store.ListAfter(ctx, bucketkeys.Segments(s.n), beforeSegments(s.n, first), func(o ObjectInfo) error {
		if info, ok := parseSegment(s.n, o); ok {
			infos = append(infos, info)
		} else if name, ok := strings.CutPrefix(o.Key, latePrefix(s.n)); ok {
			late = append(late, bucketkeys.Segments(s.n)+strings.TrimSuffix(name, lateSuffix))
		}
		return nil
	})
	// Without that segment, one that came before it need not have seemed late.
	if err != nil || len(infos) == 0 || infos[0].First != first {
		return nil, false, err
	}
	for _, key := range late {
		if _, err := s.store.Head(ctx, key); !errors.Is(err, ErrNotFound) {
			return nil, false, err
		}
	}
	return infos, true, nil
}
