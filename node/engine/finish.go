package engine

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/flow"
)

// finish ends the unit of a command that was executed or refused. The order follows the log's: first all that belongs
// in the unit, then its place in the log, then all that must come after that place.
func (a *attempt) finish() (Ran, error) {
	s, e := a.s, a.s.e
	a.noteCommand()

	// A node that cannot write stops a script at its first write. The script has had no effect, and runs again on the
	// primary. That is impossible for EXEC, which has used up its queue.
	forwarded := e.aborted == errForward && a.cmd.Flags&command.RunQueue == 0
	// A write without effect counts for WAIT too, because its reply relies on earlier writes.
	countsForWait := e.admission.granted() || !e.unit.Empty()

	if !forwarded {
		if err := a.concludeReply(); err != nil {
			return Ran{}, err
		}
	}

	// Log order equals execution order, because the lock is still held.
	seq, err := e.endUnit()
	if err != nil {
		return Ran{}, fmt.Errorf("%w: %w", ErrLost, err)
	}
	ran := Ran{Seq: seq, Wrote: e.admission.granted() && !e.unit.Empty()}
	if countsForWait {
		s.wrote = e.Executed()
	}

	if forwarded {
		a.out.Truncate(a.replyStart)
		ran.Outcome = Forward
	}

	// Messages and invalidations wait for the log's last entry, which now includes this unit. So no client hears of a
	// write that a failover takes back.
	e.sendPushes()

	if forwarded && s.peer.Cluster && !s.forwards() {
		// A cluster client's connection does not move. Routed as a write, the script gets MOVED or is held.
		return s.reroute(a.out, a.args)
	}

	// A change of CLIENT PAUSE applies to expiry only from here on: a transaction that paused has run to its end.
	if e.pause.changed {
		e.pause.changed = false
		e.ctx.Mode = e.mode()
	}

	// As in Redis, blocked clients are served before the next command can take their elements.
	served, err := a.serveWoken(ran.Wrote)
	if err != nil {
		return ran, fmt.Errorf("%w: %w", ErrLost, err)
	}

	ran.Slow = served || !Fast(a.cmd, len(a.args))
	if s.waited != nil {
		ran.Outcome = Blocked
	}
	// The client's own pushes were written after its reply, and may wait for a later entry.
	ran.Seq = max(ran.Seq, e.speaking.seq)
	return ran, nil
}

// noteCommand settles the state that lasts for one command.
func (a *attempt) noteCommand() {
	s, e := a.s, a.s.e
	e.Flow.noteReply(s, a.cmd, a.args, a.out.Len()-a.replyStart)
	if e.ctx.Deferred {
		e.Flow.endDeferredPop(s)
	}

	// CLIENT CACHING applies to the next command or transaction. As in Redis, no CLIENT command uses it up.
	if s.tracking != nil && s.tx == nil && !isAbout(a.cmd, "client") {
		s.tracking.ResetCaching()
	}
}

// concludeReply makes the reply final. It precedes Engine.endUnit, because a resumable connection logs the reply in the
// same unit as the write: the next primary then has both or neither.
func (a *attempt) concludeReply() error {
	s := a.s
	// CLIENT REPLY comes first, so that the log has only what the client is sent. A blocked client has no reply yet.
	if s.waited == nil {
		s.silence(a.out, a.replyStart)
	}
	if s.resumable == nil {
		return nil
	}
	return s.resumable.endUnit(a.out, a.replyStart, a.cmd)
}

// serveWoken runs the blocked commands that the unit has woken, each as a unit of its own.
func (a *attempt) serveWoken(wrote bool) (served bool, err error) {
	e := a.s.e
	var unweighed Charge
	if len(e.waits.ready) > 0 && a.out.Len() > flow.SmallReplies {
		// The client's account gets these replies only after the batch, but the gates need them now.
		unweighed = e.Flow.charge(a.out.Memory(), wrote)
	}
	served, err = e.serveBlocked()
	e.Flow.Release(unweighed)
	return served, err
}
