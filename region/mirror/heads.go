package mirror

import (
	"context"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// tailsTimeout bounds how long an unavailable etcd cluster delays a heartbeat.
const tailsTimeout = 2 * time.Second

// Finish is the last copy of a cluster whose nodes have stopped for good. It includes the log heads, which no node will
// seal, and the snapshots. It omits the control plane's state, from which a recovery would continue the deletion.
// It can be repeated.
//
// A running cluster's heads are not copied: if its etcd were lost, it would continue from before the mirror's end.
func (c *Copier) Finish(ctx context.Context) error {
	return inTurn(ctx, c.Flush, c.logs.copyHeads, c.reporter.beat, c.snapshots.copy)
}

// copyHeads follows a complete round. The shards need no order, because a move deletes keys only after both shards
// have sealed its decision.
func (l *logCopier) copyHeads(ctx context.Context) error {
	if err := l.turn.take(ctx); err != nil {
		return err
	}
	defer l.turn.release()
	var members []*shardLog
	for _, s := range l.shards {
		if !s.removed {
			members = append(members, s)
		}
	}
	if err := each(members, func(s *shardLog) error { return l.copyHead(ctx, s) }); err != nil {
		return err
	}
	l.reached.Store(l.reach())
	return nil
}

func (l *logCopier) copyHead(ctx context.Context, s *shardLog) error {
	now := time.Now()
	st, err := s.Fence.State(ctx)
	if err != nil {
		return err
	}
	stored, err := End(ctx, l.To, s.Number)
	end := stored.Position()
	if err == nil && end.Seq < st.Tail {
		err = s3segments.NewShard(l.To, s.Number).Keep(ctx, end, func(add func(*wal.Entry) error) error {
			return s.Fence.ReadHead(ctx, end.Seq+1, st.Tail, func(e *wal.Entry, _ int) error {
				if err := l.update(ctx, fenceAge, nil); err != nil {
					return err
				}
				end = e.Position()
				return add(e)
			})
		})
	}
	if err == nil {
		s.end, s.sealed, s.asOf = &end, end, now
	}
	return err
}

// readTails returns the last committed entry of each shard whose etcd answers. It needs no bucket.
func (d *destination) readTails(ctx context.Context) map[int]uint64 {
	ctx, cancel := context.WithTimeout(ctx, tailsTimeout)
	defer cancel()
	t, err := readTopology(ctx, d.Source)
	if err != nil {
		return nil // the log's task reports that
	}
	var mu sync.Mutex
	var reading sync.WaitGroup
	tails := map[int]uint64{}
	for _, n := range t.Members() {
		reading.Go(func() {
			if st, err := d.Source.Shard(n).Fence.State(ctx); err == nil {
				mu.Lock()
				defer mu.Unlock()
				tails[n] = st.Tail
			}
		})
	}
	reading.Wait()
	return tails
}
