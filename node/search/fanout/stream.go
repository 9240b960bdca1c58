package fanout

import (
	"context"
	"iter"
)

// A stream is a response that is being received. It owns the goroutine of its Handler.
type stream struct {
	parts  chan *Part // closed after the last one
	err    error      // of the handler, once parts is closed
	cancel context.CancelFunc
}

func start(ctx context.Context, req *Request, h Handler) *stream {
	const readAhead = 4
	ctx, cancel := context.WithCancel(ctx)
	s := &stream{parts: make(chan *Part, readAhead), cancel: cancel}
	go func() {
		defer close(s.parts)
		s.err = h(ctx, req, func(p *Part) error {
			select {
			case s.parts <- p:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})
	}()
	return s
}

// header returns the Header with which the response begins.
func (s *stream) header() (*Header, error) { return s.headerIn(<-s.parts) }

// headerBefore is header for a caller that waits only until late is closed.
func (s *stream) headerBefore(late <-chan struct{}) (*Header, error) {
	select {
	case p := <-s.parts:
		return s.headerIn(p)
	case <-late:
	}
	if len(s.parts) > 0 {
		return s.header()
	}
	return nil, Unavailable("a shard has not responded in time")
}

func (s *stream) headerIn(p *Part) (*Header, error) {
	switch {
	case p != nil && p.Header != nil:
		return p.Header, nil
	case p == nil && s.err != nil:
		return nil, s.err
	}
	return nil, Unavailable("its response has no header")
}

// rest yields the remaining parts, and then the error if there is one.
func (s *stream) rest() iter.Seq2[*Part, error] {
	return func(yield func(*Part, error) bool) {
		for p := range s.parts {
			if !yield(p, nil) {
				return
			}
		}
		if s.err != nil {
			yield(nil, s.err)
		}
	}
}

// wait discards the remaining parts, and returns the handler's error.
func (s *stream) wait() error {
	for range s.parts {
	}
	return s.err
}

func (s *stream) close() {
	s.cancel()
	_ = s.wait() // the caller has what it needs
}

// only runs a request whose response has at most one part. It returns an empty one if there is none.
func only(ctx context.Context, req *Request, h Handler) (*Part, error) {
	part := &Part{}
	err := h(ctx, req, func(p *Part) error {
		part = p
		return nil
	})
	return part, err
}
