package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
)

// An internal unit is one that no client has sent, such as a step of a move or the outcome of an index build.
// It is not admitted as a write is.

// frozenPoll is how often an internal unit checks again whether the data may change.
const frozenPoll = 10 * time.Millisecond

// errDataFrozen makes runInternalUnit wait.
var errDataFrozen = errors.New("a snapshot is being read from memory")

// runInternalUnit takes the lock and runs internalUnit, once the data may change. Errors: ErrLost, that of fn.
func (e *Engine) runInternalUnit(ctx context.Context, cause wal.Cause, fn func() error) (seq uint64, err error) {
	for {
		e.Lock()
		switch {
		case !e.term.active() || e.term.standby:
			err = ErrLost
		case e.frozen.by.Load() != nil:
			err = errDataFrozen
		default:
			seq, err = e.internalUnit(cause, fn)
		}
		e.lock.Unlock()
		if err != errDataFrozen {
			return seq, err
		}
		if err := backoff.Sleep(ctx, frozenPoll); err != nil {
			return 0, err
		}
	}
}

// internalUnit runs fn as a unit of its own, and logs its effects even if it fails. It returns their entry, or 0.
func (e *Engine) internalUnit(cause wal.Cause, fn func() error) (uint64, error) {
	e.Activity.Note()
	e.beginBatch(time.Now())
	e.beginUnit()
	e.madeBy(cause)
	failed := fn()
	e.Moves.ResetIncomingMemory()
	seq, err := e.endUnit()
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrLost, err)
	}
	return seq, failed
}
