package restore

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
)

// locate fills in the restore point of a basis, in a cluster that is not sharded.
func (r *Restorer) locate(ctx context.Context, b *Basis, progress Progress) (notes []string, err error) {
	log, req := r.log(r.shard), &b.Request
	if req.BeforeFlush {
		flushes, err := lastFlushes(ctx, []logEnd{{log, b.Position}}, b, progress)
		if err == nil {
			b.Seq, b.Units, b.Time = flushes[0].before.Seq, flushes[0].before.Units, flushes[0].time
		}
		return nil, err
	}
	if at := req.AtShards; len(at) > 0 {
		if len(at) > 1 || at[0].Shard != r.shard || at[0].Seq == 0 {
			return nil, fmt.Errorf("%w: the cluster is not sharded, so specify a log entry without a shard", ErrRequest)
		}
		req.AtSeq, req.AtUnits, req.AtShards = at[0].Seq, at[0].Units, nil
	}
	seq, note, err := r.snapshots.Locate(ctx, log.source(), req.At, req.AtSeq, progress.searching)
	if err != nil {
		return nil, err
	}
	if note != "" {
		notes = append(notes, note)
	}
	b.Seq, b.Time = min(seq, b.Position), req.At.UTC()
	if !b.Time.IsZero() {
		return notes, nil
	}
	if b.Units = req.AtUnits; b.Units > 0 && b.Seq == b.Position {
		return nil, fmt.Errorf("%w: entry %d is the last one, so no units follow it", ErrRequest, b.Seq)
	}
	end, err := log.endOf(ctx, b.Seq, b.Position)
	b.Time = cmp.Or(end, b.Planned)
	return notes, err
}

func (p Progress) searching(at snapshot.Progress) {
	p("searching for the point in time", int64(at.Entries), int64(at.TotalEntries))
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
