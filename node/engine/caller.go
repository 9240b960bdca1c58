package engine

// caller is the client on whose behalf s runs commands: itself, unless it runs those of a script.
func (s *Session) caller() *Session {
	if r := s.e.scripts.run; r != nil && s == s.e.scripts.client {
		return r.by
	}
	return s
}

// InClusterMode reports whether the client has reached a port with the cluster protocol, where cursors may be long.
func (s *Session) InClusterMode() bool { return s.caller().peer.Cluster }
