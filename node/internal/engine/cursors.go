package engine

import "slices"

// Older versions take any SCAN cursor for their own, and would silently skip elements. So a connection
// remembers its open cursors. If it moves to such a node, that node restarts their iterations.

// maxOpenCursors is how many unfinished iterations a connection remembers.
const maxOpenCursors = 8

// openCursors are cursors that a client was given and has not used yet, oldest first.
type openCursors struct{ list []uint64 }

func (c *openCursors) all() []uint64 {
	if c == nil {
		return nil
	}
	return slices.Clone(c.list)
}

// caller is the client on whose behalf s runs commands: itself, unless it runs those of a script.
func (s *Session) caller() *Session {
	if r := s.e.scripts.run; r != nil && s == s.e.scripts.client {
		return r.by
	}
	return s
}

// InClusterMode reports whether the client has reached a port with the cluster protocol, where cursors may be long.
func (s *Session) InClusterMode() bool { return s.caller().peer.Cluster }

// IssueCursor implements command.CursorKeeper.
func (s *Session) IssueCursor(cursor uint64) {
	if s = s.caller(); s.affinity == ThisNode {
		return
	}
	if s.cursors == nil {
		s.cursors = &openCursors{}
	}
	list := append(s.cursors.list, cursor)
	s.cursors.list = list[max(0, len(list)-maxOpenCursors):]
}

// ResumeCursor implements command.CursorKeeper. The command itself recognizes a foreign cursor.
func (s *Session) ResumeCursor(cursor uint64) uint64 {
	if c := s.caller().cursors; c != nil {
		if i := slices.Index(c.list, cursor); i >= 0 {
			c.list = slices.Delete(c.list, i, i+1)
		}
	}
	return cursor
}
