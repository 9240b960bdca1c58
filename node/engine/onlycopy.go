package engine

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// The reply to a pop is the only copy of its element. If the pop commits after its client has left, the element is lost,
// whereas a pop that never commits loses nothing. So such a unit has a deadline, after which a deposed primary would
// rather reload than commit it (package kept). And while commits are stalled, it waits at Flow.Pops before it runs.
//
// A transaction or script can pop with GET and DEL, so any unit counts that writes and has read stored values. Counting
// too many costs only a reload after an outage.

// clientPatience is how long a client is assumed to wait for a reply. Most job queues wait for 5 s, which must also
// cover the election, the commit and the resumption.
const clientPatience = 3 * time.Second

// replyHasValues reports whether the reply to a request may have stored values. For transactions and scripts it is false:
// their commands decide.
func replyHasValues(cmd *command.Command, args [][]byte) bool {
	return cmd.Flags&(command.Write|command.ReadOnly) != 0 && replyKindOf(cmd, args) != command.ReplyShort
}

// mayPop reports whether a request would now run a unit that may get a deadline.
func (s *Session) mayPop(cmd *command.Command, args [][]byte) bool {
	if cmd.Flags&(command.Write|command.RunScript|command.RunQueue) == 0 || s.queues(cmd) {
		return false
	}

	tx := s.tx
	switch {
	case cmd.Flags&command.Write != 0:
		return replyHasValues(cmd, args)
	case cmd.Flags&command.RunScript != 0:
		return mayWriteByScript(s.flagsOf(cmd, args))
	case tx == nil:
		return false
	}
	reads := func(q queued) bool { return replyHasValues(q.cmd, q.args) || q.cmd.Flags&command.RunScript != 0 }
	return tx.scripts || tx.flags&command.Write != 0 && slices.ContainsFunc(tx.commands, reads)
}

// replyDeadline is until when the client may still get a reply from the next term.
func replyDeadline(s *Session) time.Time {
	if r := s.resumable; r == nil || r.pin != "" {
		return time.Now() // the connection ends with this term
	}
	return time.Now().Add(clientPatience)
}
