package engine

import (
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/wal"
)

// madeBy notes for the log what has made the unit under way.
func (e *Engine) madeBy(cause wal.Cause) {
	e.unit.Origin = wal.Origin{Cause: cause}
}

// madeByClient is madeBy of a client's command, which it sent as the user of an account.
func (e *Engine) madeByClient(s *Session, as *users.Account) {
	if e.unit.Empty() {
		return
	}
	e.unit.Origin = wal.Origin{Cause: wal.ByClient, Client: s.name, Address: s.peer.Addr}
	if user := as.User(); user != nil { // or it was removed just now
		e.unit.Origin.User = user.Name()
	}
}
