package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// MayAside tells whether a command could be run by Aside, for its client's goroutine.
func (e *Engine) MayAside(s *Session, args [][]byte) bool {
	if s.resumable != nil && s.reply == replySkip { // the command changes the session, which takes a new token
		return false
	}
	if s.resumable != nil && s.tracking != nil { // only the lock orders its confirmation with those of invalidations
		return false
	}
	cmd, err := e.offered.Lookup(args)
	return err == nil && cmd.Flags&command.Aside != 0 && s.tx == nil && e.shown.view.Load() != nil && !s.mustAuthenticate()
}

// Aside runs a command that needs no data without the lock, while another one takes its time;
// false: it has to be run like any other. What was published last is what it tells. It is
// called by the client's goroutine.
func (e *Engine) Aside(s *Session, out *resp.Writer, args [][]byte) bool {
	if !e.MayAside(s, args) {
		return false
	}
	cmd, _ := e.table.Lookup(args)
	if !s.may(cmd, args) {
		return false // the denial is for the log, which has to be locked
	}
	before := len(out.B)
	out.Proto = s.proto
	s.aside = true
	defer func() { s.aside = false }()
	cmd.Handler(&command.Ctx{Args: args, Cmd: cmd, DB: s.db, Session: s, Out: out, Mode: command.Replica})
	s.silence(out, before)
	return true
}
