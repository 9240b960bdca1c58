package engine

import "github.com/redoubtdb/redoubt/data/command"

// PrimaryFinder is a Config.Host that knows where the primary is.
type PrimaryFinder interface {
	// PrimaryAddress is the host:port at which a client reaches the primary. It is empty if no other
	// node is known to be the primary. The engine's lock is held.
	PrimaryAddress(Peer) string
}

// clientCapa ignores capabilities that it does not know, as Valkey does.
func clientCapa(x *command.Ctx) {
	for _, capability := range x.Args[2:] {
		if command.EqualFold(capability, "REDIRECT") {
			SessionOf(x).followsRedirects = true
		}
	}
	x.Out.OK()
}

// redirect turns a replica's refusal of a read or write into -REDIRECT for a client that has sent
// CLIENT CAPA redirect. It returns any other error as it is.
func (s *Session) redirect(err error) (_ error, redirected bool) {
	if !s.followsRedirects || s.e.role != Replica || err != ErrReadOnly && err != errReplicaRead {
		return err, false
	}
	if finder, ok := s.e.host.(PrimaryFinder); ok {
		if address := finder.PrimaryAddress(s.peer); address != "" {
			return command.Error("REDIRECT " + address), true
		}
	}
	return err, false
}

// replicaReadError refuses a script on a replica to a client that has not sent READONLY.
func (s *Session) replicaReadError() error {
	err, _ := s.redirect(errReplicaRead)
	return err
}
