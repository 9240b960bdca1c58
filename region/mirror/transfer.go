package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// progressEvery is how often a long transfer is logged.
const progressEvery = 10 * time.Second

// segmentWriter uploads a segment to the destination, or to a stage.
type segmentWriter func(context.Context, *s3segments.Verified) error

func (l *logCopier) storeSegment(ctx context.Context, v *s3segments.Verified) error {
	return v.CopyTo(ctx, l.To)
}

// transfer stores the queued segments of some shards one after the other. The next one is verified meanwhile.
func (l *logCopier) transfer(ctx context.Context, store segmentWriter, shards ...*shardLog) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	verified := make(chan *s3segments.Verified)
	var g errgroup.Group
	g.Go(func() error {
		defer close(verified)
		return fetch(ctx, shards, verified)
	})
	stored := l.upload(ctx, store, verified)
	cancel()
	err := cmp.Or(stored, g.Wait())
	diverged := errors.Is(err, s3segments.ErrDiverged)
	if stored != nil || diverged {
		for _, s := range shards {
			s.end = nil
		}
	}
	if diverged {
		return fmt.Errorf("%w: %w", ErrOtherHistory, err)
	}
	return err
}

func (l *logCopier) upload(ctx context.Context, store segmentWriter, verified <-chan *s3segments.Verified) error {
	logged := time.Now()
	for v := range verified {
		if err := l.update(ctx, fenceAge, nil); err != nil {
			return err
		}
		if err := store(ctx, v); err != nil {
			return err
		}
		if time.Since(logged) > progressEvery {
			logged = time.Now()
			l.log.Info("the mirror is catching up", "shard", v.Shard, "entry", v.Last(), "sealed", v.Created)
		}
	}
	return nil
}

// fetch empties the queues, and advances each shard's end as its segments are received from out.
func fetch(ctx context.Context, shards []*shardLog, out chan<- *s3segments.Verified) error {
	for {
		s, err := earliest(ctx, shards)
		if s == nil {
			return err
		}
		next := s.queue[0]
		v, err := s.Log.Segments.Fetch(ctx, next, *s.end)
		if s3segments.Classify(err).OfObject() {
			s.damaged = next.Key
		}
		if err != nil {
			return err
		}
		if v.Last() == s.sealed.Seq && v.End != s.sealed {
			return fmt.Errorf("%w: %s ends at %v, but etcd has %v", snapshot.ErrForked, next.Key, v.End, s.sealed)
		}
		select {
		case out <- v:
			*s.end, s.queue = v.End, s.queue[1:]
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// earliest returns the shard whose next segment was sealed first, or nil. The bucket's clock decides. It may count whole
// seconds, and within one of those the primaries' clocks do.
func earliest(ctx context.Context, shards []*shardLog) (first *shardLog, _ error) {
	for _, s := range shards {
		switch {
		case len(s.queue) == 0:
		case first == nil || s.queue[0].LastModified.Before(first.queue[0].LastModified):
			first = s
		case s.queue[0].LastModified.Equal(first.queue[0].LastModified):
			if err := errors.Join(s.peek(ctx), first.peek(ctx)); err != nil {
				return nil, err
			}
			if s.peeked.Created.Before(first.peeked.Created) {
				first = s
			}
		}
	}
	return first, nil
}

// peek reads the header of the next segment, once.
func (s *shardLog) peek(ctx context.Context) (err error) {
	if next := s.queue[0]; s.peeked.Last() != next.Last {
		if s.peeked, err = s.Log.Segments.Header(ctx, next); s3segments.Classify(err).OfObject() {
			s.damaged = next.Key
		}
	}
	return err
}
