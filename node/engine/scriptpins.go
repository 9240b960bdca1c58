package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/node/script/scripting"
)

// Some clients, such as ioredis, send a script once per connection and only its SHA-1 from then on.
// Inside MULTI they cannot recover from NOSCRIPT, and the rest of the transaction would commit. So
// a connection pins the scripts that it has used, and a pinned script is not evicted.
//
// Where a connection may count on a script that is not pinned, a transaction that names an unknown
// script closes the connection instead of running. The client then reconnects and sends the script.

// currentPins are the session's pins; nil if it has used no script since the last SCRIPT FLUSH.
func (s *Session) currentPins() *scripting.Pins {
	if !s.e.scripts.cache.Local.Holds(s.pins) {
		return nil
	}
	return s.pins
}

func (s *Session) ensurePins() *scripting.Pins {
	if s.currentPins() == nil {
		s.pins = s.e.scripts.cache.Local.NewPins()
	}
	return s.pins
}

// pin keeps a script of size bytes cached while the connection is open.
func (s *Session) pin(sha string, size int64) {
	if s.client != nil {
		s.ensurePins().Add(sha, size)
	}
}

// mayLackScripts notes that the client may count on a script that is not pinned, for example
// because its EVAL was refused.
func (s *Session) mayLackScripts() {
	if s.client != nil {
		s.ensurePins().Incomplete = true
	}
}

// unpinAll releases the pins of a client that is gone. The lock is not held.
func (s *Session) unpinAll() {
	if s.pins == nil {
		return
	}
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	s.pins.Release()
	s.pins = nil
}

// lacksScript reports whether a transaction names a script that the client may have sent on this
// connection and that is not cached.
func (s *Session) lacksScript(tx *transaction) bool {
	if p := s.currentPins(); p == nil || !p.Incomplete {
		return false
	}
	sent := map[string]bool{} // earlier in the transaction
	for _, q := range tx.commands {
		switch flags := q.cmd.Flags; {
		case flags&command.SendsScript != 0:
			sent[scriptset.Sum(q.args[1])] = true
		case flags&command.LoadsScript != 0:
			sent[scriptset.Sum(q.args[2])] = true
		case flags&command.RunScript != 0 && flags&command.RunFunction == 0: // by its SHA-1
			sha := scripting.Name(q.args[1])
			if _, cached := s.e.scripts.cache.Source(sha); !cached && !sent[sha] {
				return true
			}
		}
	}
	return false
}

// sendsScript reports whether cmd carries the source of a script to run.
func sendsScript(cmd *command.Command) bool {
	return cmd != nil && cmd.Flags&command.SendsScript != 0
}
