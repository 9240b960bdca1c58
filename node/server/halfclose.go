package server

import (
	"cmp"
	"context"
	"io"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// A client's input may end while its command waits for a search or a hold. Reads then return at once, so the engine
// cannot wake the connection with a read deadline. The remaining commands are all buffered, and the current batch runs
// them within halfCloseGrace. It stops at a blocking pop, which could take an element pushed after the client has left.
//
// A client whose input ends while it waits for a budget has probably timed out, and would never get a write's reply.
// So its reads still run, but it stops at its first write, or when it would have to move to another node.

func (b *batch) halfClosed() bool { return !b.finishBy.IsZero() }

// giveUp notes that the input has ended during a wait for a budget.
func (b *batch) giveUp() { b.gaveUp, b.finishBy = true, time.Now().Add(halfCloseGrace) }

// mustStopAt reports whether a half-closed connection ends before a command.
func (c *conn) mustStopAt(args [][]byte) bool {
	if c.gaveUp && broken.Is(broken.AbandonedRuns) {
		return false
	}
	return c.session.IsBlockingPop(args) || (c.gaveUp && c.session.MayWrite(args))
}

// errNotRun is for a client that has only closed its sending side, and still reads.
const errNotRun = "ERR the connection was half-closed while it waited for the node; this command and later ones have not run"

// stopHalfClosed ends the conversation before the command for which mustStopAt holds, or instead of a move.
func (c *conn) stopHalfClosed() error {
	if !c.gaveUp {
		return io.EOF
	}
	c.w.Error(errNotRun)
	c.mark(0)
	return cmp.Or(c.sendUnjudged(), io.EOF)
}

// awaitHalfClosed waits for either channel, and then returns os.ErrDeadlineExceeded like a read that was woken. It
// returns io.EOF once the grace period or the connection has ended.
func (c *conn) awaitHalfClosed(done <-chan struct{}, retry <-chan time.Time) error {
	if !c.halfClosed() {
		c.finishBy = time.Now().Add(halfCloseGrace)
	}
	return c.out.during(func(ctx context.Context) error {
		ctx, cancel := context.WithDeadline(ctx, c.finishBy)
		defer cancel()
		select {
		case <-done:
		case <-retry:
		case <-ctx.Done():
			return io.EOF
		}
		return os.ErrDeadlineExceeded
	})
}
