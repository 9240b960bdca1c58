package engine

import "slices"

// A SCAN cursor means nothing to another process, which would silently skip elements. So a
// connection remembers its open cursors, and after a move such a cursor restarts its iteration.
// That repeats elements, which SCAN allows, and misses none.

// maxOpenCursors is how many unfinished iterations a connection remembers.
const maxOpenCursors = 8

// openCursors are cursors that a client was given and has not used yet, oldest first.
type openCursors struct {
	local   []uint64 // from this node
	foreign []uint64 // from the nodes that served it before
}

// all are the newest of both kinds.
func (c *openCursors) all() []uint64 {
	if c == nil {
		return nil
	}
	return newest(slices.Concat(c.foreign, c.local))
}

func newest(cursors []uint64) []uint64 { return cursors[max(0, len(cursors)-maxOpenCursors):] }

// caller is the client on whose behalf s runs commands: itself, unless it runs those of a script.
func (s *Session) caller() *Session {
	if r := s.e.scripts.run; r != nil && s == s.e.scripts.client {
		return r.by
	}
	return s
}

// IssueCursor implements command.CursorKeeper.
func (s *Session) IssueCursor(cursor uint64) {
	if s = s.caller(); s.affinity == ThisNode {
		return
	}
	if s.cursors == nil {
		s.cursors = &openCursors{}
	}
	s.cursors.local = newest(append(s.cursors.local, cursor))
}

// ResumeCursor implements command.CursorKeeper.
func (s *Session) ResumeCursor(cursor uint64) uint64 {
	c := s.caller().cursors
	if c == nil {
		return cursor
	}
	if i := slices.Index(c.local, cursor); i >= 0 {
		c.local = slices.Delete(c.local, i, i+1)
	} else if i := slices.Index(c.foreign, cursor); i >= 0 {
		c.foreign = slices.Delete(c.foreign, i, i+1)
		return 0
	}
	return cursor
}
