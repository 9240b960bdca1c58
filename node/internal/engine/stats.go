package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/node/command"
)

// stats count what was executed. The engine's lock guards them.
type stats struct {
	command.Stats
	started        time.Time
	commands       uint64
	entriesApplied uint64
	errorReplies   uint64
	expiry         ExpiryView
	errors         map[string]uint64 // error replies by their first word
	byCommand      []*commandStats   // by command.Command.Number; nil: never called
}

// ResetStats zeroes what CONFIG RESETSTAT zeroes. The lock is held.
func (e *Engine) ResetStats() {
	s := &e.stats
	s.Stats = command.Stats{}
	s.commands, s.errorReplies, e.scripts.cache.evicted = 0, 0, 0
	s.errors, s.byCommand, s.expiry = nil, nil, ExpiryView{}
}
