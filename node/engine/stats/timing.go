package stats

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// Reading the clock twice costs more than a fast command does. So fast commands that follow each
// other share the time that they took together, and only the others are timed alone.
//
// Arguments named at are Unix milliseconds, for the latency monitor and the slow log.

// maxShared is how many commands share one measurement.
const maxShared = 128

// Clock is the time since Started at the last reading.
func (s *Stats) Clock() time.Duration { return s.clock }

// BeginBatch sets the clock before a run of commands.
func (s *Stats) BeginBatch(now time.Time) { s.clock = now.Sub(s.Started) }

// BeginCommand returns the clock at the start of a command. It is exact if the command is timed alone.
func (s *Stats) BeginCommand(alone bool, at int64) time.Duration {
	if n := len(s.shared); n > 0 && (alone || n >= maxShared) {
		s.ReadClock(at)
	}
	return s.clock
}

// ReadClock is Advance to the present.
func (s *Stats) ReadClock(at int64) { s.Advance(time.Since(s.Started), at) }

// Advance sets the clock, and divides the time since its last reading among the commands given to Share.
func (s *Stats) Advance(clock time.Duration, at int64) {
	if n := len(s.shared); n > 0 {
		each := (clock - s.clock) / time.Duration(n)
		for i, c := range s.shared {
			s.add(c, each)
			s.shared[i] = nil
		}
		s.Latency.Add("fast-command", at, each)
		s.shared = s.shared[:0]
	}
	s.clock = clock
}

// Share leaves a command's duration to the next reading of the clock.
func (s *Stats) Share(c *Command) { s.shared = append(s.shared, c) }

// Took records the duration of a command that was timed alone, and the address and name of its client.
func (s *Stats) Took(c *Command, cmd *command.Command, args [][]byte, d time.Duration, at int64, addr, client string) {
	s.add(c, d)
	if cmd.Flags&command.SkipSlowlog == 0 && s.Slowlog.Takes(d) {
		s.Slowlog.add(slowEntry{at: at / 1000, took: d, args: ShownArgs(cmd, args), addr: addr, client: client})
	}
	event := "command"
	if cmd.Flags&command.Fast != 0 {
		event = "fast-command"
	}
	s.Latency.Add(event, at, d)
}

func (s *Stats) add(c *Command, d time.Duration) {
	c.total += d
	if s.Latency.Tracking {
		if c.latency == nil {
			c.latency = &histogram{}
		}
		c.latency.add(d)
	}
}
