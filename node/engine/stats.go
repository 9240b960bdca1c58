package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine/stats"
)

// Stats are the engine's statistics. The lock is held.
func (e *Engine) Stats() *stats.Stats { return &e.stats }

// ResetStats zeroes what CONFIG RESETSTAT zeroes. The lock is held.
func (e *Engine) ResetStats() {
	e.stats.Reset()
	e.scripts.cache.Local.Evicted = 0
}

// timesAlone reports whether a command gets a measurement of its own. Fast ones share one, unless
// the slow log is to have such as well, or a script has called them and takes time in between.
func (e *Engine) timesAlone(cmd *command.Command, args [][]byte) bool {
	return cmd.Flags&command.Fast == 0 || len(args) > FewArgs || e.stats.Slowlog.Takes(BatchTime) || e.scripts.run != nil
}
