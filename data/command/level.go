package command

import (
	"strings"

	"github.com/redoubtdb/redoubt/wal/level"
)

// Writes tells whether an effect that came with a level above level.Oldest may be logged: all nodes of the
// shard read it. An effect that is applied was logged.
func (c *Ctx) Writes(level int) bool { return c.Mode == Replay || c.Level >= level }

// NeedsLevel answers that the command cannot be logged in words that all nodes of the
// shard read.
func (c *Ctx) NeedsLevel(level int) { c.Error(c.Cmd.levelError(level, c.Level)) }

// CheckLevel returns the error of a request that cannot be logged in a shard at the given level.
func (c *Command) CheckLevel(args [][]byte, shard int) error {
	if c.Level != nil {
		if needs := c.Level(args); needs > shard {
			return c.levelError(needs, shard)
		}
	}
	return nil
}

func (c *Command) levelError(needs, shard int) Error {
	return errorf("ERR '%s' needs all nodes of the shard to read level %d, and the shard is at level %d: %s",
		strings.ReplaceAll(c.full, "|", " "), needs, shard, level.Advice())
}
