package engine

import "github.com/redoubtdb/redoubt/internal/slot/migration"

// ForceOwnership replaces the shard's ownership without a migration. On a primary the change takes an entry
// of the log, as a real one does.
func (e *Engine) ForceOwnership(s *migration.State) error {
	e.Lock()
	defer e.Unlock()
	before := e.ks.Ownership()
	e.beginUnit()
	e.ks.SetOwnership(s)
	if e.term != nil {
		e.logState("DEL", "nothing")
	}
	_, err := e.endUnit()
	e.slotsChanged(before)
	return err
}

// HeldRequests is the number of cluster clients that are held.
func (e *Engine) HeldRequests() int {
	e.Lock()
	defer e.Unlock()
	return e.Router.Held()
}
