package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/relay/channel"
)

const (
	// renewEvery leaves a login of 12 hours many attempts.
	renewEvery = time.Hour
	// loginFor is how long a node may take to answer a login. It waits up to 3 s for an unknown key.
	loginFor = 4 * time.Second
	// maxAuthReply bounds another relay's reply to AUTH.
	maxAuthReply = 4 << 10
)

// Login is how a sidecar logs its clients in. All its ports share one.
//
// Only a new client needs a valid token. A connection that moves or resumes carries the node's proof of its login, so it
// survives a failover during an outage of the issuer.
type Login struct {
	User string
	// Token returns the newest token, and must not wait for the network.
	Token func() string
	// RenewEvery replaces an hour in tests.
	RenewEvery time.Duration

	refusals atomic.Uint64

	mu      sync.Mutex
	refusal error  // of the last attempt
	refused string // its token
}

// Refusal returns why the last new client was not logged in, unless there has been a new token since.
func (l *Login) Refusal() error {
	token := l.Token()
	l.mu.Lock()
	defer l.mu.Unlock()
	if token != l.refused {
		return nil
	}
	return l.refusal
}

// Refusals counts the new clients that a node has not logged in.
func (l *Login) Refusals() uint64 { return l.refusals.Load() }

// forNewClient returns what a new client's request carries. l may be nil.
func (l *Login) forNewClient() *channel.Login {
	if l == nil {
		return nil
	}
	return &channel.Login{User: l.User, Token: l.Token()}
}

// note records the result of a request that has carried sent.
func (l *Login) note(sent *channel.Login, err error) {
	if err != nil && !isLoginError(err) {
		return // no node has decided
	}
	if err != nil {
		l.refusals.Add(1)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refusal, l.refused = err, sent.Token
}

// isLoginError reports whether another attempt with the same token would fail too.
func isLoginError(err error) bool {
	return errors.Is(err, channel.ErrLoginIgnored) || errors.As(err, new(channel.LoginRefusal))
}

// refuseLogin tells a new client why it was not logged in, in place of its first reply.
func (r *Relay) refuseLogin(c *Client, v *conversation, err error) {
	reply := "ERR " + err.Error()
	if refusal, ok := errors.AsType[channel.LoginRefusal](err); ok {
		reply = fmt.Sprintf("%s (the relay's login as %s)", string(refusal), r.cfg.Login.User)
	}
	var w resp.Writer
	w.Error(reply)

	// The socket buffer of a new connection takes this without blocking.
	_ = c.Conn.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = c.Conn.Write(w.B)
	r.hangUp(c, v, func() {})
}

// logInOnDetour sends AUTH to another relay, which takes only ordinary connections.
func logInOnDetour(ctx context.Context, nc net.Conn, login *channel.Login) error {
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	var w resp.Writer
	w.BulkStrings([]string{"AUTH", login.User, login.Token})
	if _, err := nc.Write(w.B); err != nil {
		return err
	}

	reply, err := channel.ReadLine(nc, maxAuthReply)
	reply = strings.TrimSuffix(reply, "\r")
	switch {
	case err != nil:
		return err
	case reply == "+OK":
		return ctx.Err() // the connection may have been closed just now
	case strings.HasPrefix(reply, "-WRONGPASS "):
		return channel.LoginRefusal(reply[1:])
	}
	return fmt.Errorf("another relay answers the login with %.200q", reply)
}

// renewals extends a client's login over one link. A renewal that is due during a failover goes to the next link.
type renewals struct {
	mu    sync.Mutex
	timer *time.Timer // nil: they have stopped
}

// startRenewals sends tokens until stop, which the caller may call only after closing the link.
func (s *resumable) startRenewals(l *leg) (stop func()) {
	login := s.r.cfg.Login
	if login == nil {
		return func() {}
	}
	every := login.RenewEvery
	if every == 0 {
		every = renewEvery
	}

	n := &renewals{}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.timer = time.AfterFunc(time.Until(s.c.loggedIn.Add(every)), func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.timer == nil {
			return
		}
		if l.out.write(channel.AppendRenewal(nil, login.Token())) == nil { // the link's reader notices an error too
			s.c.loggedIn = time.Now()
			n.timer.Reset(every)
		}
	})
	return n.stop
}

func (n *renewals) stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.timer.Stop()
	n.timer = nil
}
