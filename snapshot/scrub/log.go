package scrub

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

func (s *survey) checkLog(ctx context.Context) error {
	removed, err := s.repo.Tombstone(ctx, s.Shard)
	bad, err := problemOf(err)
	if bad != noProblem {
		s.add(bad.describe(damage.Finding{Kind: damage.Tombstone}))
	}
	if removed != nil || bad != noProblem || err != nil {
		return err
	}
	h := history{segments: s.segments, problems: map[string]problem{}, bases: s.bases, recorded: s.recorded}
	for _, i := range s.segments {
		suspect := slices.ContainsFunc(s.recorded, func(f damage.Finding) bool { return f.First <= i.Last && i.First <= f.Last })
		h.problems[i.Key], err = s.examine(object{i.Key, fmt.Sprint(i.Size, i.LastModified.UnixMilli())}, suspect, func() error {
			return cmp.Or(s.log.CheckSegment(ctx, i), s.pace(ctx, i.Size))
		})
		if err != nil {
			return err
		}
		h.end = max(h.end, i.Last)
	}
	if s.want.Sealed != nil {
		h.end = s.want.Sealed.Seq
	}
	if len(h.holes()) > 0 {
		if h.cleaned, err = snapshot.CleanedUpTo(ctx, s.repo, s.Shard); err != nil {
			return err
		}
		mark, err := damage.List(ctx, s.Store, bucketkeys.Mirrored(s.Shard))
		if err != nil {
			return err
		}
		h.mirrored = len(mark) > 0
	}
	for _, f := range h.holes() {
		s.add(f)
	}
	s.intact, s.needsSnapshot = h.intact(), !h.loads()
	for i, f := range s.found {
		if slices.ContainsFunc(s.bases, func(b base) bool { return b.name == f.Snapshot && b.seq > h.furthest(true) }) {
			s.found[i].Critical, s.needsSnapshot = !h.loads(), true
		}
	}
	return nil
}

// checkHead reads the entries that are not sealed yet. That verifies the spilled entries that are still needed.
func (s *survey) checkHead(ctx context.Context) error {
	suspect := slices.ContainsFunc(s.recorded, func(f damage.Finding) bool { return f.Kind == damage.Head })
	if s.want.Head == nil || s.want.Tail <= s.want.Sealed.Seq || s.Recheck && !suspect {
		return nil
	}
	next, unpaced := s.want.Sealed.Seq+1, int64(0)
	err := s.want.Head.ReadHead(ctx, next, s.want.Tail, func(e *wal.Entry, _ int) (err error) {
		if next, unpaced = e.Seq+1, unpaced+int64(len(e.Payload)); unpaced >= requestCost {
			unpaced, err = 0, s.pace(ctx, unpaced)
		}
		return err
	})
	if errors.Is(err, etcdfence.ErrTrimmed) {
		return nil // sealing has verified them
	}
	problem, failure := problemOf(err)
	if problem != noProblem {
		s.add(damage.Finding{Kind: damage.Head, First: next, Last: next, Problem: err.Error(), Unreadable: problem.unreadable, Critical: true})
	}
	return failure
}

// checkDataKey reads the newest data key, which contains all earlier ones.
func (s *survey) checkDataKey(ctx context.Context) error {
	folder := bucketkeys.DataKeys(s.Shard)
	keys, err := damage.List(ctx, s.Store, folder)
	if err != nil {
		return err
	}
	published, newest := s.publishedKey(), ""
	if s.want.Sealed != nil {
		newest = published
	}
	for key := range keys {
		if len(key) == len(bucketkeys.DataKey(s.Shard, 0)) {
			newest = max(newest, key)
		}
	}
	if newest == "" {
		return nil
	}
	problem := missing
	if keys.Version(newest) != "" {
		b, err := s.Store.Get(ctx, newest)
		if err == nil && newest != published {
			_, err = keyring.ParseRecord(b)
		} else if err == nil && !bytes.Equal(b, s.want.DataKey) {
			err = fmt.Errorf("%w: it differs from the copy in etcd", errMismatch)
		}
		if problem, err = problemOf(err); problem == noProblem {
			return err
		}
	}
	s.add(problem.describe(damage.Finding{Kind: damage.DataKey, Key: newest, Version: keys.Version(newest), Critical: true}))
	return nil
}

// publishedKey names the object of the data key that etcd has, or is "".
func (s *survey) publishedKey() string {
	r, err := keyring.ParseRecord(s.want.DataKey)
	if err != nil {
		return ""
	}
	return bucketkeys.DataKey(s.Shard, r.Generation)
}

// positionAt returns the local log's position after an entry, or the zero position if nothing intact records it.
func (s *survey) positionAt(ctx context.Context, seq uint64) (wal.Position, error) {
	if end := s.want.Sealed; end != nil && end.Seq == seq {
		return end.Position(), nil
	}
	if i := slices.IndexFunc(s.intact, func(i s3segments.SegmentInfo) bool { return i.First <= seq+1 && seq <= i.Last }); i >= 0 {
		return s.log.PositionAt(ctx, s.intact[i], seq)
	}
	return wal.Position{}, nil
}
