package mirror

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/wal"
)

// shardLog is the progress of one shard's copy.
type shardLog struct {
	clusterlog.Shard

	// As of the last survey:
	removed bool
	sealed  wal.Position
	asOf    time.Time // every write that was acknowledged before is sealed
	dataKey []byte
	mode    etcdfence.Mode
	level   int
	slots   []byte // what the shard has published; nil during a move
	ordered bool   // the entries to copy may depend on those of other shards

	end         *wal.Position // of the destination's log; nil: not looked up yet
	copiedKey   []byte
	copiedSlots []byte
	drained     bool // the shard is removed, and the destination has all that it will get
	queue       []s3segments.SegmentInfo
	peeked      s3segments.Header
	damaged     string // key of a segment that failed its verification in the last round
}

func readTopology(ctx context.Context, c *clusterlog.Cluster) (*etcdfence.Topology, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	return c.Fence.Topology(ctx)
}

// each calls do for several shards at once. The failure of one does not stop the others.
func each(shards []*shardLog, do func(*shardLog) error) error {
	var g errgroup.Group
	g.SetLimit(parallelShards)
	for _, s := range shards {
		g.Go(func() error {
			if err := do(s); err != nil {
				return fmt.Errorf("shard %d: %w", s.Number, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// survey reads how far the shards are sealed, and returns those that are not drained. It repeats until no move has
// advanced meanwhile. So no entry up to those positions depends on a later one of another shard.
func (l *logCopier) survey(ctx context.Context) ([]*shardLog, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	for {
		before, err := l.readLayout(ctx)
		if err != nil {
			return nil, err
		}
		shards := l.track(before)
		if err := each(shards, func(s *shardLog) error { return s.read(ctx) }); err != nil {
			return nil, err
		}
		stable, err := atOneInstant(ctx, shards)
		if err != nil {
			return nil, err
		}
		if after, err := l.readLayout(ctx); err != nil || stable && bytes.Equal(encode(before), encode(after)) {
			return shards, err
		}
	}
}

// layout is a cluster's shards and their slots.
type layout struct {
	Topology *etcdfence.Topology
	Slots    etcdfence.Slots
}

func (l *logCopier) readLayout(ctx context.Context) (v layout, err error) {
	if v.Topology, err = l.Source.Fence.Topology(ctx); err == nil && v.Topology != nil {
		v.Slots, err = l.Source.Fence.Slots(ctx)
	}
	return v, err
}

func (l *logCopier) track(v layout) (shards []*shardLog) {
	for _, entry := range clusterlog.LayoutOf(v.Topology).Shards() {
		s := l.shards[entry.Number]
		if s == nil {
			s = &shardLog{Shard: l.Source.Shard(entry.Number)}
			l.shards[entry.Number] = s
		}
		if s.drained {
			continue
		}
		s.removed, s.slots = entry.State == etcdfence.Removed, nil
		if st := v.Slots[s.Number]; st != nil && len(st.Moves()) == 0 {
			s.slots = st.Encode()
		}
		s.ordered = v.Topology != nil && (s.slots == nil || !bytes.Equal(s.slots, s.copiedSlots))
		shards = append(shards, s)
	}
	return shards
}

// atOneInstant reports whether the sealed pointers of the shards with a move are unchanged.
func atOneInstant(ctx context.Context, shards []*shardLog) (bool, error) {
	var moved atomic.Bool
	err := each(shards, func(s *shardLog) error {
		if !s.ordered || s.slots != nil || s.removed {
			return nil
		}
		st, err := s.Fence.State(ctx)
		if st.Sealed.Position() != s.sealed {
			moved.Store(true)
		}
		return err
	})
	return !moved.Load(), err
}

func (s *shardLog) read(ctx context.Context) error {
	now := time.Now()
	if s.removed { // its etcd may be gone, and its head has no client's write
		end, err := End(ctx, s.Log.Segments.Store(), s.Number)
		s.sealed, s.asOf = end.Position(), now
		return err
	}
	st, err := s.Fence.State(ctx)
	if err != nil {
		return err
	}
	if !st.Initialized && s.Number == 0 { // any other shard may be waiting for its first node
		return etcdfence.ErrNotInitialized
	}
	s.mode = st.Sealed.Mode
	moved := s.sealed != st.Sealed.Position() || s.level == 0
	if s.sealed = st.Sealed.Position(); st.HeadEntries == 0 {
		s.asOf = now
	} else if moved {
		// After a failure the earlier time still holds.
		_ = s.Fence.ReadHead(ctx, s.sealed.Seq+1, s.sealed.Seq+1, func(e *wal.Entry, _ int) error {
			s.asOf = time.UnixMilli(min(e.Time, now.UnixMilli()))
			return nil
		})
	}
	if s.dataKey, err = s.Fence.DataKey(ctx); err == nil && moved {
		s.level, err = s.Fence.Level(ctx)
	}
	return err
}
