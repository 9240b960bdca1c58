package resumption

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// ErrViolated marks a scenario's error as a broken promise. After any other error, nothing was checked.
var ErrViolated = errors.New("not exactly once")

// Stage is a primary, a process that forwards clients to it, and the links between the two.
type Stage interface {
	DialRelay(context.Context) (net.Conn, error)
	// DialPrimary returns a connection that no fault affects.
	DialPrimary(context.Context) (net.Conn, error)

	HoldRequests()
	HoldReplies()
	// SlowReplies limits replies to about 1 MB per second.
	SlowReplies()
	// Break resets the links, discards what is in flight, and ends the faults above.
	Break()
	// BreakAtRelay resets only the relay's end of the links.
	BreakAtRelay()
}

// Run plays the scenario on a key that it may overwrite.
func (sc Scenario) Run(ctx context.Context, stage Stage, key string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	client, err := connect(ctx, stage.DialRelay)
	if err != nil {
		return err
	}
	defer client.Close()
	primary, err := connect(ctx, stage.DialPrimary)
	if err != nil {
		return err
	}
	defer primary.Close()
	s := &scene{Stage: stage, ctx: ctx, key: key, client: client, primary: primary}
	s.direct("DEL", key)
	sc.play(s)
	s.direct("DEL", key)
	return s.err
}

type conn struct {
	net.Conn
	replies *respreply.Reader
}

// connect returns a connection that times out when ctx ends.
func connect(ctx context.Context, dial func(context.Context) (net.Conn, error)) (conn, error) {
	nc, err := dial(ctx)
	if err != nil {
		return conn{}, err
	}
	context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Now()) }) // it may be closed
	c := conn{nc, respreply.NewReader(nc)}
	if _, err := c.do("PING"); err != nil { // a relay connects at the first request
		c.Close()
		return conn{}, err
	}
	return c, nil
}

func (c conn) send(args ...string) error {
	b := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, a := range args {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(a), a)
	}
	_, err := c.Write(b)
	return err
}

func (c conn) do(args ...string) (string, error) {
	if err := c.send(args...); err != nil {
		return "", err
	}
	r, err := c.replies.Next()
	return text(r), errors.Join(err, r.Err)
}

// text joins the elements of a list with spaces.
func text(r respreply.Reply) string {
	var elements []string
	for _, e := range r.List {
		elements = append(elements, e.String())
	}
	return r.String() + strings.Join(elements, " ")
}

// scene is a running scenario. After an error, its own methods do nothing.
type scene struct {
	Stage
	ctx             context.Context
	key             string
	client, primary conn
	err             error
}

func (s *scene) pause(d time.Duration) {
	if s.err == nil {
		s.err = backoff.Sleep(s.ctx, d)
	}
}

// send sends a request through the relay.
func (s *scene) send(args ...string) {
	if s.err == nil {
		s.err = s.client.send(args...)
	}
}

// direct runs a command on the primary.
func (s *scene) direct(args ...string) (reply string) {
	if s.err == nil {
		reply, s.err = s.primary.do(args...)
	}
	return reply
}

// awaitReplyStart waits until the client has more of a large reply than its length.
func (s *scene) awaitReplyStart() {
	if s.err == nil {
		_, s.err = s.client.replies.Peek(100)
	}
}

func (s *scene) expectUnlessClosed(want string) {
	if s.err != nil {
		return
	}
	switch r, err := s.client.replies.Next(); {
	case err == nil:
		s.err = r.Err
		s.compare("the reply", text(r), want)
	case errors.Is(err, respreply.ErrProtocol), errors.Is(err, os.ErrDeadlineExceeded):
		s.err = err
	}
}

func (s *scene) expectValue(want string) { s.compare("the value", s.direct("GET", s.key), want) }

func (s *scene) compare(what, got, want string) {
	if s.err == nil && got != want {
		s.err = fmt.Errorf("%w: %s is %q, want %q", ErrViolated, what, abridge(got), abridge(want))
	}
}

func abridge(s string) string {
	const most, ends = 60, 5
	if len(s) <= most {
		return s
	}
	return s[:ends] + "..." + s[len(s)-ends:]
}
