package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// ErrAlive reports a cluster that is running with another etcd. No option overrides it.
var ErrAlive = errors.New("the cluster is running with another etcd")

// SealsWithin is how long a primary with the default settings takes to store a write in a segment.
const SealsWithin = s3segments.DefaultSegmentAge * 3 / 2

// Watch looks for evidence that a shard is alive: new segments that this etcd does not know. It needs nothing from
// the nodes, so it works with every version. A log that does not grow proves nothing.
type Watch struct {
	Finding
	cluster Cluster
	sealed  uint64    // the last entry whose segment is accounted for
	grewAt  time.Time // by the bucket's clock, when the Watch began
}

// Watch begins to watch a shard. It changes nothing.
func (c Cluster) Watch(ctx context.Context, shard int) (*Watch, error) {
	o, err := c.Repo.ShardObjects(shard).Owner(ctx)
	if err != nil {
		return nil, err
	}
	f := Finding{Shard: shard, Owner: o}
	if c.Etcd != nil {
		f.fence = c.Shard(shard).Fence
	}
	return c.watch(ctx, f)
}

func (c Cluster) watch(ctx context.Context, f Finding) (*Watch, error) {
	segments, err := c.Repo.ShardObjects(f.Shard).List(ctx)
	last := lastSegment(segments)
	return &Watch{f, c, last.Last, last.LastModified}, err
}

// check returns ErrAlive if the log has grown, unless the primary that sealed it has since stopped and answered.
func (w *Watch) check(ctx context.Context, answers []rescue.Report) error {
	objects := w.cluster.Repo.ShardObjects(w.Shard)
	segments, err := objects.List(ctx)
	last := lastSegment(segments)
	if err != nil || last.Last <= w.sealed || w.Fault == Interrupted ||
		slices.ContainsFunc(answers, func(a rescue.Report) bool { return a.Led >= last.Epoch }) {
		return err
	}
	if w.fence != nil {
		end, err := objects.PositionAt(ctx, last, last.Last)
		if err == nil {
			err = w.fence.Holds(ctx, end)
		}
		if errors.Is(err, etcdfence.ErrTrimmed) {
			return nil
		} else if !errors.Is(err, etcdfence.ErrDiverged) && !errors.Is(err, etcdfence.ErrNotInitialized) {
			return err
		}
	}
	return fmt.Errorf("%w: its log has just grown from entry %d to %d under %v. Use that etcd, or restore the network to it. "+
		"To give it up, stop its machines or revoke their access to the bucket, and run this command again", ErrAlive, w.sealed, last.Last, w.Owner)
}

// Observe checks some shards at least once, and until a time has passed. Error: ErrAlive.
func Observe(ctx context.Context, watches []*Watch, d time.Duration) error {
	for until := time.Now().Add(d); len(watches) > 0; {
		left := time.Until(until)
		for _, w := range watches {
			if err := w.check(ctx, nil); err != nil {
				return fmt.Errorf("cluster %s: shard %d: %w", w.cluster.Name, w.Shard, err)
			}
		}
		if left <= 0 {
			break
		}
		if err := backoff.Sleep(ctx, min(left, SealsWithin/5)); err != nil {
			return err
		}
	}
	return nil
}
