package workload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/tidwall/redcon"
)

// session is one connection to a primary port, for workloads that check what a connection observes
// across failovers. Unlike a Client it shows every reply as it came, stays after an error, and has no
// timeout while the faults last: only the server ends it. In a cluster it is a connection to any node, and MOVED ends it too.
type session struct {
	env      *Env
	workload string
	node     string
	addr     string
	process  int
	nc       net.Conn
	rd       *bufio.Reader
	unwatch  func() bool
	closed   bool

	redirected *Target // by the reply that has ended it
}

// eachSession calls use with one connection after another until ctx ends. Each goes to the next primary port, or
// to the node that the last one was redirected to.
func (c *Client) eachSession(ctx context.Context, workload string, use func(*session)) {
	var redirected *Target
	for at := c.at; c.sleep(ctx, c.pause); at++ {
		to := c.env.port(at)
		if redirected != nil {
			to, redirected = *redirected, nil
		}
		if s := c.env.openSession(ctx, workload, to); s != nil {
			use(s)
			s.close()
			redirected = s.redirected
		}
	}
}

// port is the nth way to the primary: a primary port if there are any.
func (e *Env) port(n int) Target {
	if e.Cluster != nil {
		return e.Cluster.seed(n, anyNode)
	}
	if len(e.Ports) > 0 {
		return e.Ports[n%len(e.Ports)]
	}
	return e.Targets[n%len(e.Targets)]
}

// openSession returns a connection that has answered a PING, or nil. Once ctx has ended, the server
// has Env.Patience to send what it still owes.
func (e *Env) openSession(ctx context.Context, workload string, t Target) *session {
	dialing, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	nc, err := e.Dial(dialing, "tcp", t.Addr)
	if err != nil {
		return nil
	}
	s := &session{env: e, workload: workload, node: t.ID, addr: t.Addr, process: e.newProcess(), nc: nc, rd: bufio.NewReader(nc)}
	if !s.ping() {
		nc.Close()
		return nil
	}
	s.unwatch = context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Now().Add(e.Patience)) })
	return s
}

// ping logs in on a new connection, and reports whether a primary answers.
func (s *session) ping() bool {
	if s.nc.SetDeadline(time.Now().Add(replyTimeout)) != nil {
		return false
	}
	if l := s.env.Login; l.User != "" && !s.answers(Cmd("AUTH", l.User, l.Password), "OK") {
		return false
	}
	return s.answers(Cmd("PING"), "PONG") && s.nc.SetDeadline(time.Time{}) == nil
}

func (s *session) answers(command []any, want string) bool {
	if s.send(command) != nil {
		return false
	}
	reply, _ := readReply(s.rd)
	return reply == want
}

func (s *session) close() {
	s.unwatch()
	s.nc.Close()
	s.closed = true
}

// send writes commands as one pipeline.
func (s *session) send(commands ...[]any) error {
	var b []byte
	for _, command := range commands {
		b = redcon.AppendArray(b, len(command))
		for _, arg := range command {
			b = redcon.AppendBulkString(b, fmt.Sprint(arg))
		}
	}
	_, err := s.nc.Write(b)
	return err
}

// receive reads one reply or message. An error closes the session.
func (s *session) receive() (any, error) {
	reply, err := readReply(s.rd)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		s.report("the connection is open and unanswered %v after the faults have ended", s.env.Patience)
	case errors.Is(err, errMalformed):
		s.report("%v", err)
	}
	if err != nil {
		s.close()
	}
	return reply, err
}

// pipeline sends commands and reads their replies, which are the Value of a result that is Done.
// The outcome is Unknown if the connection was closed first, and Refused after a redirect.
func (s *session) pipeline(commands ...[]any) Result {
	r := Result{Process: s.process, Node: s.node, Call: s.env.Clock.Now()}
	replies := make([]any, len(commands))
	r.Err = s.send(commands...)
	for i := 0; r.Err == nil && i < len(replies); i++ {
		replies[i], r.Err = s.receive()
	}
	r.Return = s.env.Clock.Now()
	if r.Err != nil {
		r.Outcome = Unknown
		s.close()
		return r
	}
	if isError(replies[len(replies)-1]) { // of a transaction, this is the reply to EXEC
		for _, reply := range replies {
			refusal, _ := reply.(errorReply)
			if to, moved := s.env.redirect(string(refusal), anyNode); moved {
				r.Outcome, r.Err, s.redirected = Refused, refusal, &to
				s.close()
				return r
			}
		}
	}
	r.Value = replies
	return r
}

// do is pipeline for one command, whose reply is the Value, and adds it to the trace.
func (s *session) do(command ...any) Result {
	r := s.pipeline(command)
	if r.Outcome == Done {
		r.Value = r.Value.([]any)[0]
	}
	if isLogFull(r.Value) {
		r.Outcome = Refused
	}
	if e, failed := r.Value.(errorReply); failed {
		r.Value, r.Err = nil, e
	}
	s.env.Trace.note(r, command)
	return r
}

// report adds a violation, with the connection's name in the trace.
func (s *session) report(format string, args ...any) {
	s.env.Report(s.workload, "p%d %s: %s", s.process, s.node, fmt.Sprintf(format, args...))
}
