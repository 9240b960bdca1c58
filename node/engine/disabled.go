package engine

import "github.com/redoubtdb/redoubt/data/command"

// Disable makes a top-level command unknown to clients and their scripts, as Redis's rename-command NAME "" does. The
// log and imports still apply it as an effect, and ACL rules may still name it. It must be called before any client is
// served.
func (e *Engine) Disable(name string) { e.offered = e.offered.Without(name) }

// Offered implements command.Restricted.
func (s *Session) Offered() *command.Table { return s.e.offered }
