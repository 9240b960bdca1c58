package etcdpick

import (
	"context"
	"sync"
)

// Stream is a request that etcd answers for as long as it likes: a watch. That a
// member has gone silent is known only to whoever knows what should have come.
type Stream struct {
	mu     sync.Mutex
	member string // address
	silent func() // of the member it goes to; nil: not known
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

// Silent says that what should have come did not: the member that the stream goes to
// is left out like one that does not answer. With a client that does not choose its
// members by this package it does nothing.
func (s *Stream) Silent() {
	s.mu.Lock()
	silent := s.silent
	s.mu.Unlock()
	if silent != nil {
		silent()
	}
}

// picked tells the Stream of a request, if it has one, where it goes.
func picked(ctx context.Context, member string, silent func()) {
	if s, ok := ctx.Value(streamKey{}).(*Stream); ok {
		s.mu.Lock()
		s.member, s.silent = member, silent
		s.mu.Unlock()
	}
}
