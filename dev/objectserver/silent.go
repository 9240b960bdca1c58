package objectserver

import (
	"net"
	"net/http"
	"sync"
)

// silent are the connections on which nothing has come yet. Clients open some that they
// do not need after all, and http.Server.Shutdown waits for these as for requests.
type silent struct {
	mu    sync.Mutex
	conns map[net.Conn]bool
	ended bool
}

// track is for http.Server.ConnState.
func (s *silent) track(c net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case state != http.StateNew:
		delete(s.conns, c)
	case s.ended:
		c.Close()
	default:
		s.conns[c] = true
	}
}

// end closes them, and those that are still to come.
func (s *silent) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	for c := range s.conns {
		c.Close()
	}
}
