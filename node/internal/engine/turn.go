package engine

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/node/command"
)

// Turn is the wait of one command for room in the log. It may take several calls of Wait, because other commands compete
// for the room. The zero value has not waited. Its methods do not need the lock.
type Turn struct{ since time.Time }

// MustWait reports whether a command may only run after Wait: the term is Full, and the command may add to the log.
// Those that only read continue.
func (w *Turn) MustWait(e *Engine, args [][]byte) bool {
	t := e.shown.term.Load()
	if t == nil || !t.Full() || !w.since.IsZero() && t.Overdue(w.since) {
		return false
	}
	cmd, _ := e.table.Lookup(args)
	return cmd != nil && (cmd.Flags&(command.Write|command.MayReplicate|command.RunQueue) != 0 || cmd.FullName() == "script|load")
}

// Wait blocks while the term is Full, or for a part of that. It returns an error only when ctx ends.
func (w *Turn) Wait(ctx context.Context, e *Engine) error {
	if w.since.IsZero() {
		w.since = time.Now()
	}
	if t := e.shown.term.Load(); t != nil {
		// A log that has ended is no reason: commands then meet the node's next role.
		_ = t.WaitRoom(ctx, w.since)
	}
	return ctx.Err()
}
