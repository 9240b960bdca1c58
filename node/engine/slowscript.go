package engine

import (
	"fmt"
	"runtime"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// A script that takes longer than busy-reply-threshold lets others in: every now and then, between two
// of its instructions, it gives the lock away and takes it back. Whoever gets it for a client's batch is
// answered by runWhileBusy. Who takes it by Lock, to change data, the role or the term, waits for the
// script's end (awaitScript). So a script finds everything as it was.

// What others are told while a script, or a function, is under way.
const (
	errBusy         command.Error = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	errBusyFunction command.Error = "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
)

// busy is what others are told.
func (r *scriptRun) busy() command.Error {
	if r.function {
		return errBusyFunction
	}
	return errBusy
}

// scriptGrace is how much longer a script may run when somebody must have the engine.
const scriptGrace = 500 * time.Millisecond

// Pause implements script.Host.
func (r *scriptRun) Pause() error {
	e, now := r.e, time.Now()
	if e.aborted != nil {
		return e.aborted
	}
	if r.interrupt == nil {
		r.interrupt, r.release = e.Interruptible()
	}
	if r.interrupt.Err() != nil {
		if r.asked.IsZero() {
			r.asked = now
		}
		if now.Sub(r.asked) >= scriptGrace {
			return ErrInterrupted
		}
	}
	took, after := now.Sub(r.began), e.scripts.busyAfter
	if limit := e.Limits.ScriptTime.Load(); limit > 0 && took.Milliseconds() >= limit {
		return fmt.Errorf("the script exceeded script-time-limit (%d ms)", limit)
	}
	busy := after > 0 && took.Milliseconds() >= after
	if !r.reported && (busy || took >= reportAfter) {
		r.report()
	}
	if !busy {
		return nil
	}
	if e.scripts.slow == nil {
		e.scripts.slow = r
		e.log.Warn("slow script detected; other clients get BUSY until it ends or is stopped with SCRIPT KILL or FUNCTION KILL", "script", r.name, "after", time.Duration(after)*time.Millisecond)
	}
	long := e.lock.heldLong
	e.lock.release(long)
	runtime.Gosched()
	e.lock.take(long)
	return r.stop
}

// awaitScript waits for the end of a slow script. The lock is held, and let go meanwhile.
func (e *Engine) awaitScript() {
	for e.scripts.slow != nil {
		e.scripts.over.Wait()
	}
}

// runWhileBusy is Run while a slow script is under way: it touches nothing that belongs to the unit.
func (e *Engine) runWhileBusy(s *Session, out *resp.Writer, args [][]byte) Ran {
	before := len(out.B)
	out.Proto = s.proto
	cmd, err := e.offered.Lookup(args)
	switch {
	case cmd == nil && crossProtocol(args[0]):
		s.ending.setOver()
		return Ran{Outcome: Foreign}
	case err != nil:
	case cmd.Flags&command.NoAuth == 0 && s.mustAuthenticate():
		err = errNoAuth
	default:
		err = s.permit(cmd, args)
	}
	switch {
	case err != nil:
	case s.slowsLogin(cmd, args), s.postponesForToken(cmd, args):
		return Ran{Outcome: Postponed}
	case cmd.Flags&command.AllowBusy != 0:
		if s.queues(cmd) {
			s.tx.queue(cmd, cmd.Flags, args, e.Limits.Query.Load(), s.requestBounds())
			out.SimpleString("QUEUED")
			break
		}
		now := e.Clock.Now().UnixMilli()
		cmd.Handler(&command.Ctx{Args: args, Cmd: cmd, KS: e.ks, DB: s.db, Now: now, Mode: command.Replica, Session: s, Out: out})
		if e.audit.runs[cmd.Number()] {
			s.auditRun(cmd, args, out.B[before:])
		}
		e.stats.Count(cmd, out.B[before:])
	case e.Aside(s, out, args):
		return Ran{}
	default:
		err = e.scripts.slow.busy()
	}
	if err != nil {
		e.refuse(s, out, cmd, err)
	}
	s.silence(out, before)
	return Ran{}
}
