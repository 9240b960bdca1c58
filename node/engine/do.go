package engine

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
)

// Do runs one command for a client that is no connection, and returns its reply once it may
// leave. ErrLost: the term ended first.
func (s *Session) Do(ctx context.Context, args ...string) ([]byte, error) {
	e := s.e
	if err := e.Flow.AwaitLog(ctx); err != nil {
		return nil, err
	}
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	out := &resp.Writer{Limit: e.Limits.reply()}
	b, ran, err := s.runOne(ctx, out, raw)
	w := &waitingReply{done: make(chan struct{})}
	if err == nil {
		err = b.Judge()
	}
	switch {
	case err != nil:
	case ran.Seq == 0:
		w.Wake()
	default:
		e.Commits.Hold(b.Generation(), ran.Seq, w)
	}
	b.Answered()
	if err != nil {
		return nil, err
	}
	select {
	case <-w.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if w.lost.Load() {
		return nil, ErrLost
	}
	return out.B, nil
}

// runOne runs a command as a batch of its own.
func (s *Session) runOne(ctx context.Context, out *resp.Writer, args [][]byte) (Batch, Ran, error) {
	s.Heard()
	for e := s.e; ; {
		e.LockFor(false)
		b := e.Begin(time.Now())
		ran, err := e.Run(s, out, args)
		b.End(s)
		e.UnlockFor(false)
		if ran.Outcome != Behind {
			return b, ran, err
		}
		if err := s.ticket.Wait(ctx); err != nil {
			return b, ran, err
		}
	}
}

// waitingReply is the one reply that a client waits for.
type waitingReply struct {
	done chan struct{}
	lost atomic.Bool
}

// Release implements Held.
func (w *waitingReply) Release(uint64) {}

// Wake implements Held.
func (w *waitingReply) Wake() { close(w.done) }

// Cut implements Held.
func (w *waitingReply) Cut() {
	w.lost.Store(true)
	close(w.done)
}
