package snapshot

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// Reach is how far back a shard can be restored: to this entry or moment, and to every later one.
type Reach struct {
	Seq      uint64    `json:"seq"`
	Time     time.Time `json:"time"`
	Snapshot string    `json:"snapshot,omitempty"` // that stands there; "": the log is there from its start
}

func (r *Reach) String() string { return fmt.Sprintf("%s (entry %d)", moment.Format(r.Time), r.Seq) }

// reachOf begins with an entry: the first moment that has it is the one after its stamp.
func reachOf(seq uint64, stamp time.Time, snapshot string) *Reach {
	return &Reach{seq, stamp.Add(time.Millisecond), snapshot}
}

// Reach tells how far back a shard can be restored; nil: not at all, as yet. It goes by the manifests
// and the oldest segment, so it takes few requests and no key, and knows only of the damage that
// a scrub has recorded. Without a head, what only etcd has does not count.
func (r *Repo) Reach(ctx context.Context, shard int, head Head) (*Reach, error) {
	return r.shardLog(shard, head).reachSearch(ctx).run(ctx)
}

// ClusterReach is Reach for a sharded cluster: the earliest moment from which on CreateCut accepts every moment.
// It is zero if there is none yet. etcd is asked only about shards that have no segment.
func (r *Repo) ClusterReach(ctx context.Context, t *etcdfence.Topology, head func(shard int) Head) (time.Time, error) {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(listParallel)
	snapshots := sync.OnceValues(func() ([]Summary, error) { return r.List(ctx) })
	records, listErr := damage.List(ctx, r.store, damage.Prefix)
	reaches := make([]*Reach, len(t.Shards))
	for i, entry := range t.Shards {
		search := reachSearch{
			log: r.shardLog(entry.Number, nil), snapshots: snapshots, records: func() (damage.Listing, error) { return records, listErr },
			findHead: func() (Head, error) { return r.headOrStored(ctx, entry.Number, head(entry.Number)) },
			added:    entry.Initial.Empty(), removed: entry.State == etcdfence.Removed,
		}
		g.Go(func() (err error) {
			reaches[i], err = search.run(ctx)
			return err
		})
	}
	if err := g.Wait(); err != nil || slices.Contains(reaches, nil) {
		return time.Time{}, err
	}
	return slices.MaxFunc(reaches, func(a, b *Reach) int { return a.Time.Compare(b.Time) }).Time, nil
}

// reachSearch finds how far back one shard lets its cluster be restored. The zero Reach sets no limit.
type reachSearch struct {
	log       *shardLog
	snapshots func() ([]Summary, error)
	records   func() (damage.Listing, error)
	findHead  func() (Head, error) // for a log with neither a head nor a segment; may be nil
	added     bool                 // the shard had no slots before its log began
	removed   bool
}

// reachSearch returns the search for a shard that stands alone.
func (l *shardLog) reachSearch(ctx context.Context) reachSearch {
	return reachSearch{
		log: l, snapshots: func() ([]Summary, error) { return l.repo.List(ctx) },
		records: func() (damage.Listing, error) { return damage.List(ctx, l.repo.store, damage.Prefix) },
	}
}

func (s reachSearch) run(ctx context.Context) (*Reach, error) {
	reach, err := retryAfterCleanUp(quiet, s.log.shard, func() (*Reach, error) { return s.try(ctx) })
	if err != nil {
		return nil, fmt.Errorf("find the earliest restore point of shard %d: %w", s.log.shard, err)
	}
	return reach, nil
}

func (s reachSearch) try(ctx context.Context) (*Reach, error) {
	l := s.log
	if s.removed {
		if t, err := l.repo.Tombstone(ctx, l.shard); err != nil {
			return nil, err
		} else if t != nil {
			return &Reach{Time: t.Time}, nil
		}
	}
	begin, err := l.begin(ctx)
	if err == nil && begin == 0 && s.findHead != nil {
		if l.head, err = s.findHead(); err == nil {
			begin, err = l.begin(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	return s.from(ctx, begin)
}

// from returns the reach of a log that begins with entry begin.
func (s reachSearch) from(ctx context.Context, begin uint64) (*Reach, error) {
	records, err := s.records()
	if err != nil {
		return nil, err
	}
	intact, readable, err := s.afterDamage(ctx, records)
	if err != nil || !readable {
		return nil, err
	}
	if begin = max(begin, intact); begin == 1 {
		if s.added {
			return &Reach{}, nil
		}
		if reach, err := s.log.reachOfStart(ctx); !s3segments.MissingOrDamaged(err) && !isUnreadable(err) {
			return reach, err
		}
		begin++ // the first entry is damaged
	}
	all, err := s.snapshots()
	return s.log.reachOfSnapshots(withoutDamaged(all), begin), err
}

// begin is the oldest entry that is kept; 0 when there are no segments and etcd is not asked.
func (l *shardLog) begin(ctx context.Context) (first uint64, err error) {
	if l.head != nil {
		state, err := l.head.State(ctx)
		if err != nil {
			return 0, err
		}
		first = state.Sealed.Seq + 1
	}
	oldest, found, err := l.segments.Oldest(ctx)
	if found {
		first = oldest.First
	}
	return first, err
}

// reachOfSnapshots is reach of a log whose start is gone.
func (l *shardLog) reachOfSnapshots(all []Summary, begin uint64) *Reach {
	parts := partsOf(all, l.shard)
	if begin == 0 { // whether anything leads on from older ones is not known
		parts = parts[max(len(parts)-1, 0):]
	}
	for _, c := range parts {
		if c.leadsInto(begin) && c.shard.Position.Seq > 0 {
			return reachOf(c.shard.Position.Seq, c.shard.EntryTime, c.manifest.Name)
		}
	}
	return nil
}

func (l *shardLog) reachOfStart(ctx context.Context) (reach *Reach, err error) {
	note := func(e *wal.Entry) error {
		reach = reachOf(e.Seq, entryTime(e.Time), "")
		return nil
	}
	if l.head == nil {
		_, err = l.segments.Read(ctx, wal.Position{}, 1, note)
	} else {
		_, err = l.entries().Read(ctx, wal.Position{}, 1, func(e *wal.Entry, _ logread.Place) error { return note(e) })
	}
	return reach, err
}
