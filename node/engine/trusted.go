package engine

import "cmp"

// Trust lets a client do everything without a login. Its account is none of the node's users, so no
// change of those touches it and nobody can log in as it. The log and CLIENT LIST show the actor, by
// default "import", in parentheses, which no managed user's name has. The lock is not held.
func (s *Session) Trust(actor string) error {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	account, err := s.e.Users.Unlisted("("+cmp.Or(actor, "import")+")", "on ~* &* +@all")
	if err == nil {
		s.actAs(account)
		s.internal = true
		s.peer.Cluster = false // whichever port it has reached, it works on the shard as a whole
	}
	return err
}
