package engine

import (
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/stats"
)

// Stats are the engine's statistics. The lock is held.
func (e *Engine) Stats() *stats.Stats { return &e.stats }

// ResetStats zeroes what CONFIG RESETSTAT zeroes. The lock is held.
func (e *Engine) ResetStats() {
	e.stats.Reset()
	e.scripts.cache.Evicted = 0
}

// timesAlone reports whether a command gets a measurement of its own. Fast ones share one, unless
// the slow log is to have such as well, or a script has called them and takes time in between.
func (e *Engine) timesAlone(cmd *command.Command, args [][]byte) bool {
	return cmd.Flags&command.Fast == 0 || len(args) > FewArgs || e.stats.Slowlog.Takes(BatchTime) || e.scripts.run != nil
}

// PercentilesParam is the parameter that names the percentiles of INFO latencystats.
const PercentilesParam = stats.PercentilesParam

// Latency is the latency monitor. The lock is held for this and all below.
func (e *Engine) Latency() *stats.Latency { return &e.stats.Latency }

// Slowlog is the slow log.
func (e *Engine) Slowlog() *stats.Slowlog { return &e.stats.Slowlog }

// Percentiles are those of INFO latencystats.
func (e *Engine) Percentiles() string { return e.stats.Percentiles() }

// SetPercentiles changes them.
func (e *Engine) SetPercentiles(v string) error { return e.stats.SetPercentiles(v) }
