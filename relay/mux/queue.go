package mux

import "sync"

const (
	// queueSize is how much any streams may put into a queue, and ownShare how much each may have there regardless.
	queueSize = 128 << 10
	ownShare  = 4 << 10
	// localQueueSize replaces queueSize within a machine, where a write takes microseconds, and waking the peer for
	// each small batch costs more than the copy. Such links are few, and their peers have proved a key.
	localQueueSize = 512 << 10
	// queueSlack is room for frames that cannot wait, and for the shares of streams that have come and gone.
	queueSlack = 512 << 10
)

// batches are shared, so that a link has no buffer between writes.
var batches = sync.Pool{New: func() any { return new([]byte) }}

// queue is the frames for a link's next write.
type queue struct {
	size    int       // queueSize or localQueueSize
	batch   *[]byte   // nil: it is empty
	due     bool      // its write is scheduled, or follows the one in progress
	number  uint64    // of the batch
	streams int       // the most that the link has had during the batch
	waiting []*socket // for the next batch
}

// share is a stream's part of a batch.
type share struct {
	batch   uint64
	bytes   int
	waiting bool
}

func (q *queue) len() int {
	if q.batch == nil {
		return 0
	}
	return len(*q.batch)
}

// admit returns how many of n bytes a stream may add. If that is not all, the stream is notified of the next batch.
func (q *queue) admit(s *socket, n int) int {
	if s.share.batch != q.number {
		s.share = share{batch: q.number}
	}
	room := max(q.size-q.len(), ownShare-s.share.bytes, 0)
	if n > room && !s.share.waiting {
		s.share.waiting, q.waiting = true, append(q.waiting, s)
	}
	if n = min(n, room); n > 0 {
		s.share.bytes += headSize + n
	}
	return n
}

// add reports false if the queue has overflowed, which takes a peer that does not read while streams come and go.
func (q *queue) add(f frame, streams int) bool {
	if q.batch == nil {
		q.batch = batches.Get().(*[]byte)
	}
	*q.batch, q.streams = f.appendTo(*q.batch), max(q.streams, streams)
	return q.len() <= q.size+queueSlack+q.streams*2*ownShare
}

// take returns the batch, and begins the next one.
func (q *queue) take() *[]byte {
	batch := q.batch
	for _, s := range q.waiting {
		s.conn.Notify(false, true, false)
	}
	*q = queue{size: q.size, number: q.number + 1}
	return batch
}

func recycle(batch *[]byte) {
	if *batch = (*batch)[:0]; cap(*batch) <= 2*localQueueSize {
		batches.Put(batch)
	}
}
