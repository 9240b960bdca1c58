package engine

// trustedUser is what the log and CLIENT LIST call a trusted client. No managed user can have the name.
const trustedUser = "(import)"

// Trust lets a client do everything without a login. Its account is none of the node's users, so no
// change of those touches it and nobody can log in as it. The lock is not held.
func (s *Session) Trust() error {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	account, err := s.e.Users.Unlisted(trustedUser, "on ~* &* +@all")
	if err == nil {
		s.account, s.authenticated = account, true
	}
	return err
}
