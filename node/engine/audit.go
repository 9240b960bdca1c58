package engine

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/node/engine/redact"
)

// Commands with the flag Admin or Audited are audited. If they are also Polled, only their denial is. Events are
// recorded when a command has run, under the lock, and not when its effects are committed.

// auditing is the audit log, and what goes there.
type auditing struct {
	log          *audit.Log
	runs, denied []bool // by command.Command.Number
}

func newAuditing(log *audit.Log, t *command.Table) auditing {
	a := auditing{log: log, runs: make([]bool, t.Size()), denied: make([]bool, t.Size())}
	for _, top := range t.All() {
		for _, c := range append([]*command.Command{top}, top.Sub...) {
			if log != nil && c.Flags&(command.Admin|command.Audited) != 0 {
				a.denied[c.Number()], a.runs[c.Number()] = true, c.Flags&command.Polled == 0
			}
		}
	}
	return a
}

// commandEvent names a command without its arguments, and who has sent it or the script that calls it.
func (s *Session) commandEvent(cmd *command.Command) audit.Event {
	if r := s.e.scripts.run; r != nil && s == s.e.scripts.client {
		s = r.by
	}
	return audit.Event{Action: "command", Actor: s.UserName(), Address: s.peer.Addr, Client: s.name, Command: strings.Split(cmd.FullName(), "|")}
}

// auditRun records a command that has run. Of one that has failed nobody knows which argument is the
// password, and its error may repeat any: both are left out.
func (s *Session) auditRun(cmd *command.Command, args [][]byte, reply []byte) {
	ev := s.commandEvent(cmd)
	if text, failed := bytes.CutPrefix(reply, []byte("-")); failed {
		code, _, _ := bytes.Cut(text, []byte(" "))
		ev.Outcome, ev.Reason = audit.Failed, string(bytes.TrimSpace(code))
	} else if cmd.SkipAudit != nil && cmd.SkipAudit(args) {
		return
	} else {
		ev.Command = append(ev.Command, redact.Args(args, auditSecrets(cmd, args), auditArgs, auditArgLen)[len(ev.Command):]...)
	}
	s.e.audit.log.Record(ev)
}

// Bounds of what is recorded of a command.
const (
	auditArgs   = 128
	auditArgLen = 512
)

// auditSecrets is secrets for the audit log, which has to tell who was allowed what.
func auditSecrets(cmd *command.Command, args [][]byte) func(int) bool {
	if cmd.AuditSecret != nil {
		return cmd.AuditSecret(args)
	}
	return redact.Secrets(cmd, args)
}

// auditDenial records that the user's rules forbid a command, if it is an administrative one.
func (s *Session) auditDenial(cmd *command.Command) {
	if s.e.audit.denied[cmd.Number()] {
		ev := s.commandEvent(cmd)
		ev.Outcome, ev.Reason = audit.Denied, "NOPERM"
		s.e.audit.log.Record(ev)
	}
}

// auditLogin records a login as user that has failed, for count of the total failures of its address. A
// name that no user has is left out: it may be a password in the wrong place. reason is "" for a password.
func (s *Session) auditLogin(user *acl.User, reason string, count, total int64) {
	ev := audit.Event{Action: "login", Outcome: audit.Denied, Address: s.peer.Addr, Client: s.name, Count: count}
	why := cmp.Or(reason, "no such user")
	if user != nil {
		ev.Actor, why = user.Name(), cmp.Or(reason, "wrong password")
		if !user.Enabled() {
			why = "the user is off"
		}
	}
	ev.Reason = fmt.Sprintf("%s (failure %d of this address)", why, total)
	s.e.audit.log.Record(ev)
}
