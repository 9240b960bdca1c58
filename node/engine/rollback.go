package engine

import (
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/script/scripting"
)

// savepoint is the state before a unit that may be aborted. The keyspace, the indexes, the tracker and the
// script cache each record their own changes; the savepoint starts and ends that, and records the rest.
//
// Administrative commands in a transaction, such as CONFIG SET and ACL SETUSER, are not undone.
type savepoint struct {
	open      bool
	recording bool // the node is the primary, so the unit may change data
	published bool // the unit has run PUBLISH or SPUBLISH
	budget    effectsBudget
	limit     int64             // bytes that the keyspace's undo log may take
	keys      [4]command.KeyPos // scratch space for valuesMemory

	review    replyReview
	reply     int // length of the client's replies
	replyOver bool
	ready     int // keys that blocked clients are yet to be served for
	messages  broker.Mark
	watches   watchJournal
	pins      *scripting.Pins

	// Only a transaction changes these.
	session state
	notify  broker.NotifySetting
}

// run runs a unit's outermost command. If the unit is aborted, run undoes it and replaces its reply
// with an error.
func (p *savepoint) run(s *Session, x *command.Ctx, room *replyRoom, review replyReview) {
	e, tx, out := s.e, s.tx, x.Out
	p.begin(s, out)
	p.review = review
	if p.call(e, x); !p.open {
		return // see releaseIfReplyFits
	}
	e.abortIfTooLarge()
	if err := room.check(out, e.admission.granted()); err != nil {
		e.abortUnit(err)
	}
	if p.open = false; e.aborted == nil {
		p.commit(e)
		return
	}
	discardReply(s, out, p.reply)
	out.Over = p.replyOver
	// A client that follows the primary repeats the script there, unless it has written. A failover
	// must be able to end a script that writes and loops.
	if tx == nil && s.forwards() && e.unit.Empty() && errors.Is(e.aborted, ErrInterrupted) {
		e.aborted = errForward
	}
	p.rollBack(s)
	if tx != nil {
		p.restoreSession(s, tx)
	}
	if tx != nil && tx.sources || sendsScript(x.Cmd) && e.aborted != errForward {
		s.mayLackScripts()
	}
	if e.aborted != errForward {
		e.Health.Aborted.Add(1)
	}
	e.WaitForAll() // the error depends on what the unit has read
	e.stats.ErrorCounted = false
	out.Error(abortReply(x.Cmd, e.aborted))
}

// replyReview is for a savepoint that guards only the size of a reply. The zero value keeps the savepoint to the end.
type replyReview struct {
	left int   // how many more times to estimate the rest of the reply
	end  int64 // the length that the client's replies may reach
}

// replyReviews keeps the cost of the estimates linear in the length of a transaction.
const replyReviews = 4

// releaseIfReplyFits precedes a transaction's command with the index next. After a read, that part of the reply is
// known, and usually far below its bound. If the rest is certain to fit, nothing can abort the unit any more, so the
// writes that follow need no undo log, however much they remove.
func (p *savepoint) releaseIfReplyFits(s *Session, out *resp.Writer, tx *transaction, next int) {
	writes := func(i int) bool { return tx.commands[i].cmd.Flags&command.Write != 0 }
	if !p.open || p.review.left == 0 || next == 0 || writes(next-1) || !writes(next) {
		return
	}
	p.review.left--
	if !out.Over && !restMayExceed(s, tx, next, p.review.end-int64(out.MaxLen())) {
		p.open = false
		p.commit(s.e)
	}
}

var errUndoTooLarge = errors.New("not enough memory to keep the changed values for a rollback")

// call runs one command of the unit. If that aborts the unit, the command's reply may be incomplete.
func (p *savepoint) call(e *Engine, x *command.Ctx) {
	switch log := e.ks.Undo(); {
	case e.aborted != nil:
	case !p.recording || x.Cmd.Flags&command.Write == 0:
		x.Cmd.Handler(x)
	case log.Try(p.limit, func() { x.Cmd.Handler(x) }) != nil, log.Bytes() > p.limit:
		e.abortUnit(errUndoTooLarge)
	}
}

// undoLimit is the memory limit of a script, or the default limit on effects if that is higher.
func undoLimit(e *Engine) int64 {
	limit := e.Limits.Script.Load()
	if v := e.shown.view.Load(); v != nil { // it is recent enough, and cheaper than adding up the databases
		limit = max(limit, defaultEffects(e.Limits.Process.Load(), v.Dataset))
	}
	return limit
}

// abortReply is the error for a unit that was rolled back.
func abortReply(cmd *command.Command, why error) string {
	if cmd.Flags&command.RunQueue != 0 {
		return fmt.Sprintf("EXECABORT Transaction rolled back because of: %v", why)
	}
	return fmt.Sprintf("ERR %v; its writes were rolled back", why)
}

func (p *savepoint) begin(s *Session, out *resp.Writer) {
	e := s.e
	p.open, p.published, p.budget = true, false, effectsBudget{}
	p.reply, p.replyOver, p.pins = len(out.B), out.Over, s.pins
	p.messages = e.Broker.Mark()
	if s.tx != nil {
		p.session, p.notify = s.state, e.Notifier.Save()
	}
	e.scripts.cache.Begin()
	p.beginData(e)
}

// beginData starts to record changes of the data.
func (p *savepoint) beginData(e *Engine) {
	p.ready = len(e.waits.ready)
	e.Tracker.Begin()
	if p.recording = e.term != nil; p.recording {
		e.ks.Undo().Begin()
		e.indexes.BeginUndo()
		p.limit = undoLimit(e)
	}
}

// commitData keeps the changes since beginData.
func (p *savepoint) commitData(e *Engine) {
	if p.recording {
		e.ks.Undo().Commit()
		e.indexes.Commit()
	}
	e.Tracker.Commit()
	p.recording, p.watches = false, watchJournal{}
}

func (p *savepoint) commit(e *Engine) {
	p.commitData(e)
	e.scripts.cache.Commit()
	p.messages, p.session.tx = broker.Mark{}, nil
}

func (p *savepoint) rollBack(s *Session) {
	e := s.e
	if p.recording {
		if !e.ks.Undo().Rollback() {
			e.taint(e.aborted)
		}
		e.indexes.Rollback()
	}
	e.unit.Reset()
	e.slots, e.everything = e.slots[:0], false

	e.scripts.cache.Rollback()
	if e.scripts.cache.Local.Holds(p.pins) {
		s.pins = p.pins // SCRIPT FLUSH has replaced them
	}

	e.pushes.Reset()
	e.Broker.Rewind(p.messages)
	e.waits.unready(p.ready)
	p.watches.rollBack(e)
	e.Tracker.Rollback()
	p.recording, p.watches, p.messages = false, watchJournal{}, broker.Mark{}
}

// restoreSession undoes SELECT, HELLO, AUTH and the like, whose replies the client never gets. If the
// transaction may have changed what is pushed to the client, its connection ends after the error.
func (p *savepoint) restoreSession(s *Session, tx *transaction) {
	was := &p.session
	was.tx, was.watching, was.watchMemory, was.watchBroken = nil, nil, 0, false // EXEC has ended them
	s.state = *was
	s.e.Notifier.Restore(p.notify)
	for _, q := range tx.commands {
		if q.cmd.Flags&command.ChangesPushes != 0 {
			s.ending.setOver()
		}
	}
}
