package s3segments

import (
	"sync/atomic"
)

// ByteObserver is an Observer that also counts traffic.
type ByteObserver interface {
	// Transferred: one attempt has sent and received so many bytes of objects. An upload without a response counts as none.
	Transferred(op string, sent, received int64)
}

type traffic struct{ sent, received atomic.Int64 }

// Transferred returns the totals of what a ByteObserver is told. A Store shares them with its Folders.
func (s *Store) Transferred() (sent, received int64) {
	return s.traffic.sent.Load(), s.traffic.received.Load()
}

func (s *Store) countBytes(r request, a *attempt, err error) {
	if err != nil && !isAnswer(err) && response(err) == nil {
		r.size = 0
	}
	s.traffic.sent.Add(r.size)
	s.traffic.received.Add(a.received)
	if counter, ok := s.metrics.(ByteObserver); ok && r.size+a.received > 0 {
		counter.Transferred(r.op, r.size, a.received)
	}
}
