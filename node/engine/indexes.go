package engine

import (
	"context"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/search"
)

// Search indexes are derived from the keyspace (package search). They hear of every key that a command, an effect
// or a migration changes, and are brought up to date before the lock is released: when a unit ends, and when
// a replica has applied an entry.

// RunIndexes builds search indexes in the background until ctx ends.
func (e *Engine) RunIndexes(ctx context.Context) error {
	e.indexes.Run(ctx, e)
	return ctx.Err()
}

// indexListener is the command.Listener for changes that only the indexes may hear of.
type indexListener struct{ *search.Set }

func (indexListener) Event(command.EventClass, string, int, []byte) {}
