package recovery

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/wal"
)

// storedLog is the end of a shard's log in object storage.
type storedLog struct {
	objects  *s3segments.Shard
	segments []s3segments.SegmentInfo
	// ends are the positions from which it can continue, in order: that of the last segment, and of later snapshots.
	ends []wal.Position
	// added continues the log from base, and is not stored until seal.
	base  wal.Position
	added []rescue.Entry
}

func (c Cluster) storedLog(ctx context.Context, shard int) (l storedLog, err error) {
	l = storedLog{objects: c.Repo.ShardObjects(shard), ends: []wal.Position{{}}}
	if l.segments, err = l.objects.List(ctx); err != nil {
		return l, err
	}
	if len(l.segments) > 0 {
		last := lastSegment(l.segments)
		if l.ends[0], err = l.objects.PositionAt(ctx, last, last.Last); err != nil {
			return l, err
		}
	}
	snapshots, err := snapshot.RequireReadable(c.Repo.List(ctx))
	for _, s := range snapshots {
		if s.Err != nil {
			continue
		}
		if part, err := s.Manifest.Find(shard); err == nil && part.Position.Seq > l.ends[0].Seq {
			l.ends = append(l.ends, wal.Position(part.Position))
		}
	}
	slices.SortFunc(l.ends, func(a, b wal.Position) int { return cmp.Compare(a.Seq, b.Seq) })
	return l, err
}

// lastSegment is zero if there are none.
func lastSegment(all []s3segments.SegmentInfo) (last s3segments.SegmentInfo) {
	for _, s := range all {
		if cmp.Or(cmp.Compare(s.Last, last.Last), cmp.Compare(s.Epoch, last.Epoch)) > 0 {
			last = s
		}
	}
	return last
}

func (l storedLog) end() wal.Position {
	end := l.ends[len(l.ends)-1]
	if n := len(l.added); n > 0 && l.added[n-1].Seq > end.Seq {
		return l.added[n-1].Position
	}
	return end
}

// lacks reports whether a position is beyond the log, or in another history.
func (l storedLog) lacks(ctx context.Context, at wal.Position) (bool, error) {
	if at.Seq >= l.end().Seq {
		return at != l.end(), nil
	}
	if at.Seq > l.base.Seq && at.Seq-l.base.Seq <= uint64(len(l.added)) {
		return l.added[at.Seq-l.base.Seq-1].Position != at, nil
	}
	covered := false
	for _, s := range l.segments {
		if s.First <= at.Seq && at.Seq <= s.Last {
			if there, err := l.objects.PositionAt(ctx, s, at.Seq); err != nil || there == at {
				return false, err
			}
			covered = true
		}
	}
	return covered, nil
}

// extend adds the longest run of committed entries that continues the log, and returns how many of them no node has saved.
func (l *storedLog) extend(ctx context.Context, folder rescue.Folder, reports []rescue.Report, heads []diskHead) (fromDisks int, _ error) {
	reports = slices.DeleteFunc(slices.Clone(reports), func(r rescue.Report) bool { return r.Seq <= l.ends[0].Seq })
	saved, err := folder.Entries(ctx, reports)
	if err != nil {
		return 0, err
	}
	entries := maps.Clone(saved)
	for _, h := range heads {
		if err := entries.Add(h.Entries...); err != nil {
			return 0, err
		}
	}
	slices.SortStableFunc(reports, func(a, b rescue.Report) int { return cmp.Compare(a.Seq, b.Seq) })
	for _, r := range slices.Backward(reports) {
		if l.add(entries.Ending(r.Position()), l.ends...) {
			break
		}
	}
	for _, e := range l.added {
		if !saved.Has(e.Position) {
			fromDisks++
		}
	}
	return fromDisks, nil
}

// add adds the part of a run that follows one of some positions, and reports whether there is one.
func (l *storedLog) add(run []rescue.Entry, bases ...wal.Position) bool {
	for _, base := range bases {
		if i := slices.IndexFunc(run, func(e rescue.Entry) bool { return e.Seq == base.Seq+1 && e.Prev == base.Chain }); i >= 0 {
			l.base, l.added = base, run[i:]
			return true
		}
	}
	return false
}

// seal verifies the added entries and stores them as segments. Each epoch gets its own, because the next epoch base follows from
// the segments' names.
func (l storedLog) seal(ctx context.Context) error {
	for at, run := l.base, l.added; len(run) > 0; {
		err := l.objects.Keep(ctx, at, func(add func(*wal.Entry) error) error {
			for epoch := run[0].Epoch; len(run) > 0 && run[0].Epoch == epoch; at, run = run[0].Position, run[1:] {
				e, err := wal.Decode(run[0].Encoded)
				if err == nil {
					e, err = wal.Resolve(ctx, e, l.objects)
				}
				if err == nil {
					err = add(e) // checks the running checksum
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// current leaves out the reports from before the newest epoch, except for the answers to a request. The log either has
// their entries, or an earlier recovery has given them up.
func current(reports []rescue.Report, epoch int64, request *rescue.Request) []rescue.Report {
	for _, r := range reports {
		epoch = max(epoch, r.Epoch)
	}
	return slices.DeleteFunc(slices.Clone(reports), func(r rescue.Report) bool {
		return r.Epoch < epoch && (request == nil || r.Answers != request.ID)
	})
}

// Extent says how much of a shard's log is in object storage.
type Extent struct {
	Stored uint64 `json:"stored"` // the last entry in a segment or snapshot
	// Reported is the last entry that a node has reported by itself, and Nodes are those that are beyond Stored.
	Reported uint64   `json:"reported,omitempty"`
	Nodes    []string `json:"nodes,omitempty"`
	// Differing describes the nodes that have reported data which differs from the log.
	Differing []string `json:"differing,omitempty"`
}

// Extent needs no etcd, and changes nothing.
func (c Cluster) Extent(ctx context.Context, shard int) (Extent, error) {
	l, err := c.storedLog(ctx, shard)
	if err != nil {
		return Extent{}, err
	}
	reports, err := rescue.Open(c.Store, shard).Reports(ctx)
	e := Extent{Stored: l.end().Seq}
	reports = current(reports, l.end().Epoch, nil)
	e.Differing, _ = differingMemory(reports)
	for _, r := range reports {
		if r.Seq > e.Stored {
			e.Reported, e.Nodes = r.Seq, append(e.Nodes, r.Node)
		}
	}
	slices.Sort(e.Nodes)
	e.Nodes = slices.Compact(e.Nodes)
	return e, err
}
