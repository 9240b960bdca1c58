package engine

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
)

// When a client's input ends, the server drops a command that Redis would block too, and finishes one that only we
// delay. These methods tell them apart. The client's goroutine calls them without the lock.

// SearchDone returns a channel that is closed when the FT command of a Blocked client has its Answer. It returns nil
// for any other command.
func (s *Session) SearchDone() <-chan struct{} { return s.waited.searched }

// Delayed reports whether a Postponed command waits for the node, rather than for CLIENT PAUSE or its turn to log in.
func (s *Session) Delayed() bool {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	return s.postponed && (s.heldUntil != 0 || s.e.pause.asked(s.e.Clock.Now().UnixMilli()) == pauseNothing)
}

// IsBlockingPop reports whether the client's next request may block, and consumes what it returns.
func (s *Session) IsBlockingPop(args [][]byte) bool {
	const pop = command.Blocking | command.Write
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	cmd, err := s.e.offered.Lookup(args)
	if err != nil || cmd.Flags&pop != pop || s.queues(cmd) {
		return false
	}
	return cmd.Flags&command.BlockOption == 0 || slices.ContainsFunc(args, func(a []byte) bool { return command.EqualFold(a, "BLOCK") })
}

// MayWrite reports whether the client's next request can change data, or send a message.
func (s *Session) MayWrite(args [][]byte) bool {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	cmd, err := s.e.offered.Lookup(args)
	return err == nil && !s.queues(cmd) && s.flagsOf(cmd, args)&(command.Write|command.MayReplicate) != 0
}
