package stats

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// Command holds what INFO commandstats and latencystats report for one command.
type Command struct {
	calls, rejected, failed uint64
	total                   time.Duration
	latency                 *histogram // nil before the first call that was tracked

	// The percentiles as INFO last reported them, and of how many calls.
	summary    string
	summarized uint64
}

// maxErrorNames bounds the names of errors that are told apart.
const maxErrorNames = 128

// of returns the numbers of a command.
func (s *Stats) of(cmd *command.Command) *Command {
	if n := cmd.Number(); n >= len(s.byCommand) {
		s.byCommand = append(s.byCommand, make([]*Command, n+1-len(s.byCommand))...)
	}
	at := &s.byCommand[cmd.Number()]
	if *at == nil {
		*at, s.byName = &Command{}, nil
	}
	return *at
}

// known is of for a command that may not have been called: nil then.
func (s *Stats) known(cmd *command.Command) *Command {
	if n := cmd.Number(); n < len(s.byCommand) {
		return s.byCommand[n]
	}
	return nil
}

// ErrorReply counts an error reply by its first word. It counts as ERR if that cannot be the name of a field in INFO,
// as in "books: no such index".
func (s *Stats) ErrorReply(reply []byte) {
	s.ErrorReplies++
	name := reply[1:]
	if i := bytes.IndexAny(name, " \r"); i >= 0 {
		name = name[:i]
	}
	if bytes.ContainsFunc(name, func(r rune) bool { return r < ' ' || r > '~' || strings.ContainsRune(":,=#", r) }) {
		name = []byte("ERR")
	}
	if _, known := s.errors[string(name)]; known || len(s.errors) < maxErrorNames {
		if s.errors == nil {
			s.errors = map[string]uint64{}
		}
		s.errors[string(name)]++
	}
}

// Reject counts a request that was refused with an error reply. cmd is nil if it is unknown.
func (s *Stats) Reject(cmd *command.Command, reply []byte) {
	if cmd != nil {
		s.of(cmd).rejected++
	}
	s.ErrorReply(reply)
}

// Count counts a command that ran and wrote reply. Its duration is given to Took or Share.
func (s *Stats) Count(cmd *command.Command, reply []byte) *Command {
	s.Commands++
	c := s.of(cmd)
	c.calls++
	if len(reply) > 0 && reply[0] == '-' {
		c.failed++
		if !s.ErrorCounted {
			s.ErrorReply(reply)
		}
	}
	s.ErrorCounted = false
	return c
}

// called calls fn for every command of the table that was called or refused, in
// the order of their names.
func (s *Stats) called(fn func(*command.Command, *Command)) {
	if s.byName == nil {
		s.byName = s.sortCalled()
	}
	for _, cmd := range s.byName {
		fn(cmd, s.known(cmd))
	}
}

func (s *Stats) sortCalled() (all []*command.Command) {
	for _, cmd := range s.table.All() {
		if s.known(cmd) != nil {
			all = append(all, cmd)
		}
		var subs []*command.Command
		for _, sub := range cmd.Sub {
			if s.known(sub) != nil {
				subs = append(subs, sub)
			}
		}
		slices.SortFunc(subs, func(a, b *command.Command) int { return strings.Compare(a.Name, b.Name) })
		all = append(all, subs...)
	}
	return all
}

// CommandView is what INFO tells of a command.
type CommandView struct {
	Name                    string
	Calls, Rejected, Failed uint64
	Total                   time.Duration
	Tracked                 bool   // it has latencies
	Latency                 string // their percentiles
}

// ByCommand returns the commands that were called or refused, by name.
func (s *Stats) ByCommand() []CommandView {
	all := make([]CommandView, 0, len(s.byName))
	s.called(func(cmd *command.Command, c *Command) {
		v := CommandView{Name: cmd.FullName(), Calls: c.calls, Rejected: c.rejected, Failed: c.failed, Total: c.total}
		if c.latency != nil {
			if c.summarized != c.latency.n {
				c.summary, c.summarized = s.percentiles.of(c.latency), c.latency.n
			}
			v.Tracked, v.Latency = true, c.summary
		}
		all = append(all, v)
	})
	return all
}

// Errors returns the number of error replies by their first word.
func (s *Stats) Errors() map[string]uint64 { return maps.Clone(s.errors) }

// Timings returns the durations of all commands together.
func (s *Stats) Timings() (t Timings) {
	for _, c := range s.byCommand {
		if c != nil && c.latency != nil {
			for i, n := range &c.latency.counts {
				t.h.counts[i] += n
			}
		}
	}
	return t
}
