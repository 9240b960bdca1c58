package server

import "github.com/redoubtdb/redoubt/relay/channel"

// The reserve admits links from nodes and tools while the node has maxclients clients. Its size is the number of
// open files that maxclients leaves unused, within these bounds.
const (
	minReserve = 40
	maxReserve = 4096
)

// ExtraFiles is how many open files a server needs in addition to maxclients.
const ExtraFiles = minReserve + maxUnidentified + maxLinkHandshakes + maxClientHandshakes + maxProbes

const errReserveFull = "the node has reached maxclients, and its reserve for such links is in use"

// linkClass is a part of the reserve. The parts are separate, because the clients of other nodes decide how many
// searches run, and must not displace messages or tools.
type linkClass uint8

const (
	notReserved linkClass = iota
	searchLink
	messageLink
	toolLink
	linkClasses
)

// classOf returns the part of the reserve for a request by the process with a key of the channel.
func (n *Nodes) classOf(p channel.Passed, key string) linkClass {
	switch {
	case p.Observe || p.Import || p.Tool:
		if n.Observes(key) {
			return toolLink
		}
	case !n.IsNode(key):
	case p.Feed || p.Messages != 0:
		return messageLink
	case p.Search:
		return searchLink
	}
	return notReserved
}

// reserveLimit is the size of a part of the reserve.
func (s *Settings) reserveLimit(class linkClass) int {
	size := int(min(maxReserve, minReserve+max(0, s.ClientFiles-s.MaxClients.Load())))
	return [linkClasses]int{searchLink: size / 2, messageLink: size / 4, toolLink: size / 4}[class]
}

// hasRoom reports whether maxclients allows another client. s.mu is held.
func (s *Server) hasRoom() bool { return s.admitted[notReserved] < int(s.cfg.MaxClients.Load()) }

// admit counts a connection as a client or else in the reserve, and returns which. s.mu is held.
func (s *Server) admit(class linkClass) (_ linkClass, ok bool) {
	switch {
	case s.hasRoom():
		class = notReserved
	case s.admitted[class] >= s.cfg.reserveLimit(class):
		return class, false
	}
	s.admitted[class]++
	return class, true
}

// release undoes admit.
func (s *Server) release(class linkClass) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.admitted[class]--
}

// Reserved is the number of connections in the reserve.
func (s *Server) Reserved() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.admitted[searchLink] + s.admitted[messageLink] + s.admitted[toolLink]
}
