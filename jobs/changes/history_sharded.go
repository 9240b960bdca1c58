package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// owners is who has had a slot, as the shards have published it.
type owners struct {
	shards     []int // that may ever have owned it
	current    int
	generation uint32
}

func ownersOf(n int, l clusterlog.Layout, published etcdfence.Slots) owners {
	claims := l.Owners(published)
	o := owners{generation: claims.Generation(n)}
	o.current, _ = claims.Owner(n)
	for _, entry := range l.Shards() {
		// A shard keeps a claim on each slot that it has released.
		if st := published[entry.Number]; st == nil || st.Map().Generation(n) > 0 || entry.Number == o.current {
			o.shards = append(o.shards, entry.Number)
		}
	}
	return o
}

func (s *Source) owners(ctx context.Context, n int) (owners, error) {
	published, err := s.cluster.Fence.Slots(ctx)
	if err != nil {
		return owners{}, err
	}
	l, err := s.cluster.Layout(ctx) // second, so that it has every shard that is published
	if err != nil || !l.Sharded() {
		return owners{}, cmp.Or(err, etcdfence.ErrNotInitialized)
	}
	return ownersOf(n, l, published), nil
}

// span is a part of a shard's log.
type span struct {
	source       shardLog
	after, until Position // the first is not included
	generation   uint32   // in which the shard owned the slot
}

// finding is what a search has found of a key on one shard.
type finding struct {
	source      shardLog
	searched    logread.Searched
	first, last Position // of its changes; zero: there are none
	flushed     bool
}

func (s *Source) shardedHistory(ctx context.Context, o HistoryOptions, fn func(*Change) error) (logread.Searched, error) {
	n := slot.Of(o.Key)
	had, err := s.owners(ctx, n)
	if err != nil {
		return logread.Searched{}, err
	}
	at := vector{}
	emit := func(shard int, c *Change) error {
		at[shard] = c.Position
		c.Shard, c.Position = &shard, at.position()
		at[shard] = Position{Entry: at[shard].Entry}
		return fn(c)
	}
	if len(had.shards) == 1 {
		shard, err := s.cluster.PastShard(ctx, had.current)
		if err != nil {
			return logread.Searched{}, err
		}
		only := shardLog{shard}
		searched, err := only.search(ctx, o, func(c *Change) error { return emit(only.Number, c) })
		return total(o, []finding{{source: only, searched: searched}}), err
	}
	found, had, err := s.findAll(ctx, o, had)
	if err != nil {
		return logread.Searched{}, err
	}
	spans, err := spansOf(ctx, found, n, had.current)
	if err != nil {
		return logread.Searched{}, err
	}
	for _, sp := range spans {
		_, err := sp.source.search(ctx, o, func(c *Change) error {
			switch {
			case c.Position.Compare(sp.until) > 0:
				return errStop
			case c.Position.Compare(sp.after) <= 0:
				return nil
			}
			return emit(sp.source.Number, c)
		})
		if err != nil && !errors.Is(err, errStop) {
			return logread.Searched{}, fmt.Errorf("shard %d: %w", sp.source.Number, err)
		}
	}
	return total(o, found), nil
}

// findAll searches the owners' logs. It begins again if the slot moves meanwhile, which could leave a gap.
func (s *Source) findAll(ctx context.Context, o HistoryOptions, had owners) ([]finding, owners, error) {
	for {
		found := make([]finding, len(had.shards))
		for i, shard := range had.shards {
			var err error
			if found[i], err = s.find(ctx, o, shard); err != nil {
				return nil, had, fmt.Errorf("shard %d: %w", shard, err)
			}
		}
		now, err := s.owners(ctx, slot.Of(o.Key))
		if err != nil || now.generation == had.generation {
			return found, had, err
		}
		had = now
	}
}

func (s *Source) find(ctx context.Context, o HistoryOptions, shard int) (f finding, err error) {
	if f.source.Shard, err = s.cluster.PastShard(ctx, shard); err != nil {
		return f, err
	}
	f.searched, err = f.source.search(ctx, o, func(c *Change) error {
		f.first, f.last = cmp.Or(f.first, c.Position), c.Position
		f.flushed = f.flushed || slices.ContainsFunc(c.Effects, func(e Effect) bool { return len(e.Keys) == 0 })
		return nil
	})
	return f, err
}

// total adds up the searches, and reports the logs that are truncated.
func total(o HistoryOptions, found []finding) (sum logread.Searched) {
	for _, f := range found {
		s := f.searched
		sum = logread.Searched{Segments: sum.Segments + s.Segments, Asked: sum.Asked + s.Asked, Matching: sum.Matching + s.Matching, Read: sum.Read + s.Read, Oldest: cmp.Or(sum.Oldest, s.Oldest)}
		if s.Oldest > 0 && o.Truncated != nil {
			o.Truncated(f.source.Number, s.Oldest)
		}
	}
	return sum
}

// spansOf returns the parts of the logs in which the shards owned slot n and may have changed the key, oldest first.
func spansOf(ctx context.Context, found []finding, n, current int) ([]span, error) {
	found = slices.DeleteFunc(slices.Clone(found), func(f finding) bool { return f.last == Position{} })
	if len(found) == 1 && !found[0].flushed { // only the owner changes a key
		return []span{{source: found[0].source, until: found[0].last}}, nil
	}
	var all []span
	for _, f := range found {
		spans, err := f.spans(ctx, n, current)
		if err != nil {
			return nil, fmt.Errorf("shard %d: %w", f.source.Number, err)
		}
		all = append(all, spans...)
	}
	slices.SortStableFunc(all, func(a, b span) int { return cmp.Compare(a.generation, b.generation) })
	return all, nil
}

// spans divides the log between the first and the last change at the shard's changes of ownership. Key filters do not
// cover those, so it reads every entry. Each state tells who owned the slot up to it.
func (f finding) spans(ctx context.Context, n, current int) (spans []span, err error) {
	from, err := f.source.Log.Position(ctx, f.first.Entry.Seq-1)
	if err != nil {
		return nil, err
	}
	var after Position
	add := func(until Position, owned bool, generation uint32) {
		switch last := len(spans) - 1; {
		case !owned:
		case last >= 0 && spans[last].until == after:
			spans[last].until = until
		default:
			spans = append(spans, span{f.source, after, until, generation})
		}
		after = until
	}
	err = f.source.eachOwnership(ctx, from, func(at Position, st *migration.State) error {
		before, owned, generation := ownedBefore(st), st.Owned(), st.Map().Generation(n)
		if !owned.Has(n) {
			generation-- // the claim is the next owner's
		}
		if at.Compare(f.last) >= 0 {
			add(f.last, before.Has(n), generation)
			return errStop
		}
		add(at, before.Has(n), generation)
		return nil
	})
	if after != f.last {
		add(f.last, f.source.Number == current, math.MaxUint32)
	}
	return spans, err
}
