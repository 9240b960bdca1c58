package mirror

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// logCopier copies the shards' logs in rounds, each up to the positions of one survey.
type logCopier struct {
	*destination
	reached atomic.Pointer[reach] // by the last complete round

	turn     turn // held for a round
	shards   map[int]*shardLog
	finished time.Time // of the last round
	baseTurn turn      // held while a base is copied, which several shards may share
	stage    *stage
	bases    map[string]*object // see copyBaseOnce; needs baseTurn
}

// reach is how far the destination's logs are known to go.
type reach struct {
	asOf    time.Time
	ends    map[int]uint64
	drained map[int]bool
	copied  map[int]scrub.Expected // of the shards that are not drained
}

// copy runs one round.
func (l *logCopier) copy(ctx context.Context) error {
	if err := l.turn.take(ctx); err != nil {
		return err
	}
	defer l.turn.release()
	cat, err := l.catalog(ctx)
	if err != nil {
		return err
	}
	if !cat.Filled || time.Since(l.finished) > catalogAge { // the destination may have been emptied, or cleaned up
		l.shards, l.bases = map[int]*shardLog{}, nil
	}
	defer func() { l.finished = time.Now() }()
	shards, err := l.survey(ctx)
	if err != nil {
		return err
	}
	if err := l.checkTerm(ctx); err != nil {
		return err
	}
	if err := l.copyTopology(ctx, false); err != nil {
		return err
	}
	if err := l.copyShards(ctx, shards, cat.Filled); err != nil {
		return err
	}
	for _, s := range shards {
		s.copiedSlots, s.drained = s.slots, s.removed
	}
	if !cat.Filled {
		if err := l.copySettings(ctx); err != nil {
			return err
		}
	}
	if err := l.copyTopology(ctx, !cat.Filled); err != nil {
		return err
	}
	l.bases = nil
	l.reached.Store(l.reach())
	return nil
}

func (l *logCopier) reach() *reach {
	r := &reach{asOf: time.Now(), ends: map[int]uint64{}, drained: map[int]bool{}, copied: map[int]scrub.Expected{}}
	for n, s := range l.shards {
		if end := sealedAt(s.sealed, "", s.asOf); !s.drained {
			r.copied[n] = scrub.Expected{Sealed: &end, DataKey: s.copiedKey}
		}
		if r.ends[n], r.drained[n] = s.sealed.Seq, s.drained; !s.drained && s.asOf.Before(r.asOf) {
			r.asOf = s.asOf
		}
	}
	return r
}

// copyTopology updates the catalog's shards and level.
func (l *logCopier) copyTopology(ctx context.Context, filled bool) error {
	return l.update(ctx, catalogAge, func(c *Catalog) error {
		t, err := readTopology(ctx, l.Source)
		if err != nil {
			return err
		}
		c.Topology = delayRemovals(t, func(n int) bool {
			known := c.Topology.Shard(n) != nil && !c.Topology.Has(n)
			return !known && (l.shards[n] == nil || !l.shards[n].drained)
		})
		for _, s := range l.shards {
			c.Level = max(c.Level, s.level)
		}
		c.Filled = c.Filled || filled
		return nil
	})
}

// delayRemovals returns a copy of t, which may be nil, in which the removed shards that are still needed are leaving.
func delayRemovals(t *etcdfence.Topology, needed func(shard int) bool) *etcdfence.Topology {
	if t == nil {
		return nil
	}
	t = &etcdfence.Topology{ID: t.ID, Shards: slices.Clone(t.Shards)}
	for i, s := range t.Shards {
		if s.State == etcdfence.Removed && needed(s.Number) {
			t.Shards[i].State = etcdfence.Leaving
		}
	}
	return t
}

// copyShards copies the ordered shards as one sequence, and each other shard on its own.
func (l *logCopier) copyShards(ctx context.Context, shards []*shardLog, filled bool) error {
	var ordered, independent []*shardLog
	for _, s := range shards {
		if s.ordered {
			ordered = append(ordered, s)
		} else {
			independent = append(independent, s)
		}
	}
	var g errgroup.Group
	g.Go(func() error { return l.copyOrdered(ctx, ordered, filled) })
	err := each(independent, func(s *shardLog) error {
		publish := l.commit
		if len(ordered) > 0 { // its base may be a snapshot of those shards too
			publish = func(context.Context, *object) error {
				s.copiedSlots = nil
				return errors.New("its gap is bridged in the next round, together with the shards that move slots")
			}
		}
		if err := l.plan(ctx, s, filled, publish); err != nil {
			return err
		}
		return l.transfer(ctx, l.storeSegment, s)
	})
	return errors.Join(err, g.Wait())
}
