package engine

import (
	"fmt"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine/redact"
)

// MONITOR: clients that are sent every command that is executed, see package push. What a replica
// applies from the log is no command of a client and not shown.

func monitorRows() []*command.Command {
	return []*command.Command{{
		Name: "monitor", Summary: "Shows the connection every command that is executed",
		Group: "server", Since: "1.0.0", Arity: 1, Flags: AdminAnywhere, Handler: monitorCommand,
	}}
}

// monitorCommand answers once: who monitors already gets nothing, as in
// Redis.
func monitorCommand(x *command.Ctx) {
	s := SessionOf(x)
	e := s.e
	switch {
	case e.inExec, s.client == nil:
		x.Out.Error("ERR MONITOR isn't allowed for DENY BLOCKING client")
	case !s.monitors:
		s.monitors = true
		if e.monitors == nil {
			e.monitors = map[*Session]struct{}{}
		}
		e.monitors[s] = struct{}{}
		x.Out.OK()
	}
}

// feedMonitors tells those who monitor of a command that s has run.
func (e *Engine) feedMonitors(s *Session, cmd *command.Command, args [][]byte) {
	if cmd.Flags&command.Admin != 0 || e.role == Loading {
		return
	}
	line := formatMonitorLine(time.Now(), s.db, s.peer.Addr, args, redact.Secrets(cmd, args))
	for m := range e.monitors {
		if m.reply == replyOn {
			e.pushes.Add(m.client, line)
		}
	}
}

// formatMonitorLine is a command as MONITOR shows it.
func formatMonitorLine(now time.Time, db int, addr string, args [][]byte, secret func(int) bool) []byte {
	line := fmt.Appendf(nil, "+%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, addr)
	for i, a := range args {
		line = append(line, ' ')
		if secret(i) {
			line = append(line, `"`+redact.Placeholder+`"`...)
		} else {
			line = appendQuoted(line, a)
		}
	}
	return append(line, "\r\n"...)
}

// appendQuoted appends b in quotation marks, as one line of ASCII.
func appendQuoted(dst, b []byte) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for _, c := range b {
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c >= ' ' && c <= '~':
			dst = append(dst, c)
		case c == '\n' || c == '\r' || c == '\t' || c == '\a' || c == '\b':
			q := strconv.AppendQuoteRuneToASCII(nil, rune(c)) // '\n'
			dst = append(dst, q[1:len(q)-1]...)
		default:
			dst = append(dst, '\\', 'x', hex[c>>4], hex[c&15])
		}
	}
	return append(dst, '"')
}

// endMonitor takes MONITOR back. The engine's lock is held.
func (s *Session) endMonitor() {
	delete(s.e.monitors, s)
	s.monitors = false
}
