package live

import (
	"context"
	"errors"
	"sync"
	"time"
)

var errClosed = errors.New("the control plane is shutting down")

// shared is a value that is read once for all who want it. A failure is shared too, and a reading goes on
// when who began it leaves: otherwise requests that are given up could make any number of them.
type shared[T any] struct {
	read   func(context.Context) (T, error)
	fresh  time.Duration // how long a result is used
	within time.Duration // how long a reading may take

	mu     sync.Mutex
	last   *reading[T]
	closed bool
}

type reading[T any] struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when the rest is set
	value  T
	err    error
	stale  time.Time
}

func (r *reading[T]) isStale() bool {
	select {
	case <-r.done:
		return time.Now().After(r.stale)
	default:
		return false
	}
}

func (s *shared[T]) get(ctx context.Context) (none T, _ error) {
	r := s.current()
	if r == nil {
		return none, errClosed
	}
	select {
	case <-r.done:
		return r.value, r.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// current is the reading to wait for; nil after close.
func (s *shared[T]) current() *reading[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	if s.last == nil || s.last.isStale() {
		ctx, cancel := context.WithTimeout(context.Background(), s.within)
		r := &reading[T]{cancel: cancel, done: make(chan struct{})}
		s.last = r
		go func() {
			defer close(r.done)
			defer cancel()
			r.value, r.err = s.read(ctx)
			r.stale = time.Now().Add(s.fresh)
		}()
	}
	return s.last
}

// close ends a reading that is under way, and waits for that.
func (s *shared[T]) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.last != nil {
		s.last.cancel()
		<-s.last.done
	}
}
