package engine

import (
	"github.com/redoubtdb/redoubt/internal/storage/scriptset"
	"github.com/redoubtdb/redoubt/node/command"
)

// Some clients, such as ioredis, send a script once per connection and only its SHA-1 from then on.
// Inside MULTI they cannot recover from NOSCRIPT, and the rest of the transaction would commit. So
// a connection pins the scripts that it has used, and a pinned script is not evicted.
//
// Where a connection may count on a script that is not pinned, a transaction that names an unknown
// script closes the connection instead of running. The client then reconnects and sends the script.

// Bounds of what is pinned, so that the cache stays bounded and one client cannot take all of it.
const (
	maxPinnedBytes        = maxScriptBytes / 4 * 3
	maxPins               = 64 << 10
	maxSessionPinnedBytes = maxScriptBytes / 2
	maxSessionPins        = 4 << 10
	// pinMemory is what a pin takes of a client's memory.
	pinMemory = 64
)

// pinTable counts the connections that pin each script. SCRIPT FLUSH replaces it with a new one.
type pinTable struct {
	counts map[string]int
	bytes  int64
}

func newPinTable() *pinTable { return &pinTable{counts: map[string]int{}} }

func (t *pinTable) has(sha string) bool { return t.counts[sha] > 0 }

// sessionPins are the pins of one connection.
type sessionPins struct {
	table      *pinTable
	sizes      map[string]int64 // by SHA-1
	bytes      int64
	incomplete bool // the client may count on other scripts too
}

// currentPins are the session's pins; nil if it has used no script since the last SCRIPT FLUSH.
func (s *Session) currentPins() *sessionPins {
	if s.pins == nil || s.pins.table != s.e.scripts.cache.pins {
		return nil
	}
	return s.pins
}

func (s *Session) ensurePins() *sessionPins {
	if s.currentPins() == nil {
		s.pins = &sessionPins{table: s.e.scripts.cache.pins}
	}
	return s.pins
}

// pin keeps a script of size bytes cached while the connection is open, within the bounds.
func (s *Session) pin(sha string, size int64) {
	if s.client == nil {
		return
	}
	p := s.ensurePins()
	if _, ok := p.sizes[sha]; ok {
		return
	}
	t := p.table
	first := !t.has(sha)
	if len(p.sizes) >= maxSessionPins || p.bytes+size > maxSessionPinnedBytes ||
		first && (len(t.counts) >= maxPins || t.bytes+size > maxPinnedBytes) {
		p.incomplete = true
		return
	}
	if p.sizes == nil {
		p.sizes = map[string]int64{}
	}
	p.sizes[sha], p.bytes = size, p.bytes+size
	if t.counts[sha]++; first {
		t.bytes += size
	}
}

// mayLackScripts notes that the client may count on a script that is not pinned, for example
// because its EVAL was refused.
func (s *Session) mayLackScripts() {
	if s.client != nil {
		s.ensurePins().incomplete = true
	}
}

// unpinAll releases the pins of a client that is gone. The lock is not held.
func (s *Session) unpinAll() {
	p := s.pins
	if p == nil {
		return
	}
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	for sha, size := range p.sizes {
		if p.table.counts[sha]--; !p.table.has(sha) {
			delete(p.table.counts, sha)
			p.table.bytes -= size
		}
	}
	s.pins = nil
}

// lacksScript reports whether a transaction names a script that the client may have sent on this
// connection and that is not cached.
func (s *Session) lacksScript(tx *transaction) bool {
	if p := s.currentPins(); p == nil || !p.incomplete {
		return false
	}
	sent := map[string]bool{} // earlier in the transaction
	for _, q := range tx.commands {
		switch q.cmd.FullName() {
		case "eval", "eval_ro":
			sent[scriptset.Sum(q.args[1])] = true
		case "script|load":
			sent[scriptset.Sum(q.args[2])] = true
		case "evalsha", "evalsha_ro":
			sha := scriptName(q.args[1])
			if _, cached := s.e.scriptSource(sha); !cached && !sent[sha] {
				return true
			}
		}
	}
	return false
}

// sendsScript reports whether cmd carries the source of a script to run.
func sendsScript(cmd *command.Command) bool {
	return cmd != nil && (cmd.Name == "eval" || cmd.Name == "eval_ro")
}
