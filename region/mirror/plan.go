package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// publisher takes an object that moves the end of a shard's log: a base's manifest, or a tombstone.
type publisher = func(context.Context, *object) error

// plan copies what a shard's next segments depend on, and queues them.
func (l *logCopier) plan(ctx context.Context, s *shardLog, filled bool, publish publisher) error {
	s.queue = nil
	if s.end == nil { // a recovery finds shards by their folders, and this one may get no other object
		mark := object{Key: bucketkeys.Mirrored(s.Number), Body: []byte("{}\n")}
		if err := mark.store(ctx, l.To); err != nil {
			return err
		}
	}
	if s.end == nil || s.removed || !bytes.Equal(s.dataKey, s.copiedKey) {
		if err := l.copyKeys(ctx, s.Number); err != nil {
			return err
		}
		s.copiedKey = s.dataKey
	}
	if s.removed {
		if gone, err := l.copyTombstone(ctx, s, publish); gone || err != nil {
			return err
		}
	}
	if s.end == nil {
		end, err := End(ctx, l.To, s.Number)
		if err != nil {
			return err
		}
		at := end.Position()
		s.end = &at
	}
	if s.end.Seq >= s.sealed.Seq {
		return s.checkAhead(ctx)
	}
	if s.end.Seq == 0 && !filled {
		if err := l.copyBase(ctx, s, publish); err != nil {
			return err
		}
	}
	if err := s.enqueue(ctx); !errors.Is(err, s3segments.ErrMissing) {
		return err
	}
	if err := l.copyBase(ctx, s, publish); err != nil {
		return err
	}
	if err := s.enqueue(ctx); err != nil {
		return fmt.Errorf("the mirror continues from the next snapshot: %w", err)
	}
	return nil
}

// checkAhead accepts a destination that needs no segment. Another copier may have gone further.
func (s *shardLog) checkAhead(ctx context.Context) error {
	end := *s.end
	if end == s.sealed || s.removed && end.Seq > s.sealed.Seq {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	st, err := s.Fence.State(ctx)
	if err == nil && (end.Seq == s.sealed.Seq || end.Seq > st.Tail) {
		s.end = nil
		return fmt.Errorf("%w: its log ends at %v, and the source's is sealed up to %v", ErrOtherHistory, end, s.sealed)
	}
	return err
}

// enqueue finds the source's segments from the destination's end to the sealed pointer. Error: s3segments.ErrMissing.
func (s *shardLog) enqueue(ctx context.Context) error {
	infos, err := s.Log.Segments.ListRange(ctx, s.end.Seq+1, s.sealed.Seq)
	if err != nil {
		return err
	}
	infos = slices.DeleteFunc(infos, func(i s3segments.SegmentInfo) bool {
		return i.Last > s.sealed.Seq || i.Key == s.damaged || s.mode.Lost.Has(i.Last, i.Epoch)
	})
	if s.queue, err = s3segments.Chain(infos, s.end.Seq+1, s.sealed.Seq); err != nil && s.damaged != "" {
		err = fmt.Errorf("segment %s is damaged or unreadable: %w", s.damaged, err)
	}
	s.damaged = "" // it may be repaired
	return err
}

// copyBase moves the destination's end to the source's furthest valid snapshot, if that is further.
func (l *logCopier) copyBase(ctx context.Context, s *shardLog, publish publisher) error {
	if err := l.baseTurn.take(ctx); err != nil {
		return err
	}
	defer l.baseTurn.release()
	bases, err := snapshot.Bases(ctx, l.Source.Snapshots, s.Number, s.sealed.Seq)
	if err != nil {
		return err
	}
	for _, m := range slices.DeleteFunc(bases, temporary) {
		part, err := m.Find(s.Number)
		if err != nil || part.Position.Seq <= s.end.Seq {
			return err
		}
		if err := unlessStaged(l.copyBaseOnce(ctx, m, publish)); unusable(err) || errors.Is(err, s3segments.ErrUnreadable) && !m.Supersedes {
			l.log.Warn("skipping a snapshot", "err", err)
			continue
		} else if err != nil {
			return err
		}
		if s.end.Seq > 0 {
			l.log.Warn("the source no longer has the next entries, so the mirror's log has a gap", "shard", s.Number, "first", s.end.Seq+1, "last", part.Position.Seq)
		}
		*s.end = wal.Position(part.Position)
		break
	}
	return nil
}

// copyTombstone reports whether either side has deleted a removed shard's log. The source's tombstone is not copied if
// the destination has that log, which then stays for its own retention.
func (l *logCopier) copyTombstone(ctx context.Context, s *shardLog, publish publisher) (gone bool, _ error) {
	if t, err := l.repo.Tombstone(ctx, s.Number); t != nil || err != nil {
		return true, err
	}
	if t, err := l.Source.Snapshots.Tombstone(ctx, s.Number); t == nil {
		return false, err
	}
	cat, err := l.catalog(ctx)
	if err != nil || cat.Topology.Shard(s.Number) != nil && !cat.Topology.Has(s.Number) {
		return true, err
	}
	o, err := readObject(ctx, l.Source.Store, bucketkeys.Tombstone(s.Number))
	if err != nil {
		return true, err
	}
	return true, unlessStaged(publish(ctx, o))
}
