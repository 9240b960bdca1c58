package snapshot

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/s3segments"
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
// and the oldest segment, so it takes few requests and no key, and knows nothing of damage in
// between. Without a head, what only etcd has does not count.
func (r *Repo) Reach(ctx context.Context, shard int, head Head) (reach *Reach, err error) {
	l := r.shardLog(shard, head)
	for range createTries {
		var begin uint64
		if begin, err = l.begin(ctx); err == nil {
			reach, err = l.reach(ctx, begin)
		}
		if !cleanedUp(err) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("find the earliest restore point of shard %d: %w", shard, err)
	}
	return reach, nil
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

// reach is Reach of a log that is whole from entry begin on.
func (l *shardLog) reach(ctx context.Context, begin uint64) (*Reach, error) {
	if begin == 1 {
		return l.reachOfStart(ctx)
	}
	all, err := l.repo.List(ctx)
	return l.reachOfSnapshots(all, begin), err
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
	if s3segments.Unreadable(err) {
		return l.reach(ctx, 2)
	}
	return reach, err
}
