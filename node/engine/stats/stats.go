// Package stats counts and times what an engine executes, for INFO and metrics, and implements
// SLOWLOG and LATENCY. It knows nothing of sessions or the log, and takes no lock: the engine's
// lock guards a Stats.
package stats

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// Stats are the statistics of one engine.
type Stats struct {
	Started        time.Time
	Keyspace       command.Stats // counted by the commands' handlers
	Commands       uint64
	ErrorReplies   uint64
	EntriesApplied uint64
	Expiry         Expiry
	Latency        Latency
	Slowlog        Slowlog
	// ErrorCounted is set by a script whose error reply was already counted as that of a command it called.
	ErrorCounted bool

	table       *command.Table
	errors      map[string]uint64  // error replies by their first word
	byCommand   []*Command         // by command.Command.Number; nil: never called
	byName      []*command.Command // those in byCommand, in order; nil: to be sorted again
	percentiles percentiles
	clock       time.Duration // since Started, when it was last read
	shared      []*Command    // that have run since
}

// New returns statistics for the commands of a table, with Redis's default settings.
func New(table *command.Table) Stats {
	return Stats{
		Started: time.Now(), table: table, percentiles: usualPercentiles,
		Latency: Latency{Tracking: true}, Slowlog: Slowlog{SlowerThan: 10_000, MaxLen: 128},
	}
}

// Reset zeroes what CONFIG RESETSTAT zeroes.
func (s *Stats) Reset() {
	s.Keyspace, s.Expiry = command.Stats{}, Expiry{}
	s.Commands, s.ErrorReplies = 0, 0
	s.errors, s.byCommand, s.byName = nil, nil, nil
}

// Rows are the commands SLOWLOG and LATENCY. of finds the statistics that a request is about.
func Rows(of func(*command.Ctx) *Stats) []*command.Command {
	with := func(h handler) func(*command.Ctx) { return func(x *command.Ctx) { h(of(x), x) } }
	return []*command.Command{slowlogRow(with), latencyRow(with)}
}

type handler func(*Stats, *command.Ctx)

// Expiry is what INFO tells of the search for expired keys.
type Expiry struct {
	Stale  float64       // the share of expired keys among those with an expiry, as it was estimated of late
	Capped uint64        // how often a round ended with more to do
	Took   time.Duration // all of them
}

// AddRound records a round of deletions.
func (v *Expiry) AddRound(took time.Duration, capped bool) {
	v.Took += took
	if capped {
		v.Capped++
	}
}

// AddSample records a sample of keys with an expiry.
func (v *Expiry) AddSample(sampled, due int) {
	if sampled > 0 {
		v.Stale = 0.95*v.Stale + 0.05*float64(due)/float64(sampled)
	}
}
