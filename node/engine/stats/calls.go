package stats

import "github.com/redoubtdb/redoubt/data/command"

// Calls returns how often each command has run, by its full name.
func (s *Stats) Calls() map[string]uint64 {
	calls := map[string]uint64{}
	s.called(func(cmd *command.Command, c *Command) { calls[cmd.FullName()] = c.calls })
	return calls
}
