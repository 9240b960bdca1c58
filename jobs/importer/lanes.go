package importer

import (
	"context"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/jobs/importer/replica"
	"github.com/redoubtdb/redoubt/jobs/importer/sink"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// A shard that gets no writes is sent its position only when that is this far behind, so that the cost of a write does not grow
// with the number of shards. The source's backlog must cover the difference.
const (
	idleBytes = 32 << 10
	idleTime  = time.Second
)

// lane is the part of one source's stream that goes to one shard.
type lane struct {
	batch sink.Batch
	// applied is the offset that the shard had when the attempt began. Commands that end there or earlier are skipped.
	applied int64
	last    position // that was sent or found
	sentAt  time.Time
	reader  *wire.Conn // for transfers; nil: not connected
}

// due reports whether a flush to a position must include the lane.
func (l *lane) due(p position, now time.Time) bool {
	return l.batch.Size() > 0 || l.last.Whole != p.Whole || p.Offset-l.last.Offset >= idleBytes || now.Sub(l.sentAt) >= idleTime
}

func (f *follower) position(offset int64, whole bool) position {
	return position{Point: replica.Point{History: f.s.link.History(), Offset: offset}, DB: f.db, Whole: whole}
}

// send sends a shard its batch. A shard that is ahead of the stream keeps its position.
func (f *follower) send(ctx context.Context, shard int, p position, committed func()) error {
	l := &f.lanes[shard]
	if p.Offset < l.applied {
		p = l.last
	}
	l.last, l.sentAt = p, time.Now()
	return f.a.send(ctx, f.s, shard, &l.batch, p, committed)
}

// flush sends all batches. The source counts as committed up to here once these and all earlier ones are.
func (f *follower) flush(ctx context.Context) error {
	s, p, now := f.s, f.position(f.offset, !f.partial), time.Now()
	f.sent, f.full = f.offset, false
	var due []int
	for i := range f.lanes {
		if len(f.lanes) == 1 || f.lanes[i].due(p, now) {
			due = append(due, i)
		}
	}
	committed := f.flushes.add(len(due)+1, func() {
		if p.Whole {
			s.link.Commit(p.Offset)
			s.committed.Store(p.Offset)
			s.whole.Store(true)
		}
	})
	for _, i := range due {
		if err := f.send(ctx, i, p, committed); err != nil {
			return err
		}
	}
	committed()
	return nil
}

// flushQueue completes flushes in their order, whatever the order in which shards commit.
type flushQueue struct {
	mu      sync.Mutex
	pending []*pendingFlush
}

type pendingFlush struct {
	parts int
	done  func()
}

// add queues a flush, and returns the function to call once for each of its parts.
func (q *flushQueue) add(parts int, done func()) func() {
	f := &pendingFlush{parts, done}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pending = append(q.pending, f)
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		for f.parts--; len(q.pending) > 0 && q.pending[0].parts == 0; q.pending = q.pending[1:] {
			q.pending[0].done()
		}
	}
}
