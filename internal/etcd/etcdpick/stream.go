package etcdpick

import (
	"context"
	"sync"
	"time"
)

// Stream is a request that etcd answers for as long as it likes: a watch. That a
// member has gone silent is known only to whoever knows what should have come.
type Stream struct {
	mu     sync.Mutex
	member string              // address
	silent func(time.Duration) // excludes that member; nil: not known
}

type streamKey struct{}

// WithStream returns a context for one stream, with which the Stream learns where it
// goes.
func WithStream(ctx context.Context) (context.Context, *Stream) {
	s := &Stream{}
	return s.With(ctx), s
}

// With is WithStream for an existing Stream.
func (s *Stream) With(ctx context.Context) context.Context {
	return context.WithValue(ctx, streamKey{}, s)
}

// Member is the address that the request was sent to; "" before that.
func (s *Stream) Member() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.member
}

// Silent reports that expected events have not arrived for some time, and excludes the
// stream's member. It does nothing if the client does not use this package's balancer.
func (s *Stream) Silent(silence time.Duration) {
	s.mu.Lock()
	silent := s.silent
	s.mu.Unlock()
	if silent != nil {
		silent(silence)
	}
}

// picked tells the Stream of a request, if it has one, where it goes.
func picked(ctx context.Context, member string, silent func(time.Duration)) {
	if s, ok := ctx.Value(streamKey{}).(*Stream); ok {
		s.mu.Lock()
		s.member, s.silent = member, silent
		s.mu.Unlock()
	}
}
