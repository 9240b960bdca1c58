package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/node/auth/logins"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// tokenServer has the user app, who logs in with tokens, and the user plain with the password "pw".
type tokenServer struct {
	*served
	issuer *oidcstub.Issuer
	source idtoken.Issuer
}

func serveTokens(t *testing.T) *tokenServer { return withTokenUsers(t, servePipes(t)) }

func withTokenUsers(t *testing.T, server *served) *tokenServer {
	s := &tokenServer{served: server, issuer: oidcstub.NewOffline(t, "https://issuer.example")}
	s.source = idtoken.Issuer{URL: s.issuer.URL, KeepSeconds: 100 * 3600}
	acceptor, err := idtoken.NewAcceptor(idtoken.Trust{Issuer: s.source, Audience: oidcstub.Audience, Subject: "app"})
	if err != nil {
		t.Fatal(err)
	}

	users := map[string]*acl.User{}
	for name, rules := range map[string]string{"default": "off", "app": "on ~* &* +@all", "plain": "on >pw ~* +@all"} {
		users[name], err = acl.Grammar{Table: s.engine.Table()}.ParseRules(name, rules)
		if err != nil {
			t.Fatal(err)
		}
	}
	users["app"] = users["app"].WithTokenRules(acceptor.String())

	s.engine.Lock()
	defer s.engine.Unlock()
	s.engine.Users.Tokens.SetUsers(map[string]*idtoken.Acceptor{"app": acceptor})
	s.engine.ReplaceUsers(users)
	s.publishKeys()
	return s
}

func (s *tokenServer) publishKeys() {
	record, _ := json.Marshal(idtoken.Record{Keys: []byte(s.issuer.Keys()), Fetched: time.Now()})
	s.engine.Users.Tokens.SetKeys(map[string]string{s.source.ID(): string(record)})
}

func (s *tokenServer) expect(nc net.Conn, request, want string) {
	s.t.Helper()
	if got := ask(s.t, nc, request); !strings.HasPrefix(got, want) {
		s.t.Errorf("%.30s: got %s, want %s", request, got, want)
	}
}

func (s *tokenServer) loggedIn() net.Conn {
	s.t.Helper()
	nc := s.pipe()
	s.expect(nc, "AUTH app "+s.issuer.Token("app", nil), "+OK")
	return nc
}

// pass lets time go by, and then does what maintainLinks does.
func (s *tokenServer) pass(d time.Duration) {
	time.Sleep(d)
	engine.EndExpiredLogins(s.engine)
	synctest.Wait()
}

func (s *tokenServer) expectClosed(nc net.Conn) {
	s.t.Helper()
	_ = nc.SetReadDeadline(time.Now().Add(testenv.Patience))
	if rest, err := io.ReadAll(nc); err != nil {
		s.t.Errorf("the connection is still open: %q, %v", rest, err)
	}
}

func TestLoginWithATokenLastsTwelveHours(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serveTokens(t)
		idle, busy, subscriber, renewing, switching := s.loggedIn(), s.loggedIn(), s.loggedIn(), s.loggedIn(), s.loggedIn()
		s.expect(subscriber, "SUBSCRIBE news", "*3")
		go io.Copy(io.Discard, subscriber)

		s.pass(engine.LoginLifetime - time.Minute)
		s.expect(busy, "PING", "+PONG")
		s.expect(busy, "AUTH app "+s.issuer.Token("app", map[string]any{"exp": 1}), "-WRONGPASS the token is not valid: it expired")
		s.expect(renewing, "AUTH app "+s.issuer.Token("app", nil), "+OK")
		s.expect(switching, "AUTH plain pw", "+OK")

		// A client that is at work gets its reply first.
		s.pass(55 * time.Second)
		s.expect(busy, "PING", "+PONG")
		s.expectClosed(busy)

		s.pass(5 * time.Second)
		s.expectClosed(idle)
		s.expect(renewing, "PUBLISH news x", ":0")

		s.pass(engine.LoginLifetime)
		s.expectClosed(renewing)
		s.expect(switching, "PING", "+PONG")
	})
}

func TestLoginWaitsForANewKey(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serveTokens(t)
		other := s.loggedIn()
		s.issuer.RotateTo("next")

		began := time.Now()
		s.expect(s.pipe(), "AUTH app "+s.issuer.Token("app", nil), wrongPass)
		if waited := time.Since(began); waited < 2*time.Second || waited > 4*time.Second {
			t.Errorf("a key that never arrives was awaited for %v", waited)
		}

		time.AfterFunc(time.Second, func() {
			s.expect(other, "PING", "+PONG") // the wait holds no lock
			s.publishKeys()
		})
		s.loggedIn()
	})
}

func TestStaleTokensSlowNoLogin(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s, began := serveTokens(t), time.Now()
		refuseMany := func(subject string, expiry int64) {
			for i := range 2 * logins.Burst {
				s.expect(s.pipe(), "AUTH app "+s.issuer.Token(subject, map[string]any{"exp": expiry, "jti": i}), "-WRONGPASS")
			}
		}

		refuseMany("app", 1)
		s.expect(s.pipe(), "AUTH plain pw", "+OK")
		if waited := time.Since(began); waited > 0 {
			t.Errorf("expired tokens have delayed logins by %v", waited)
		}
		refuseMany("another workload", began.Unix()+3600)
		if time.Since(began) == 0 {
			t.Error("foreign tokens are not slowed")
		}
	})
}

func TestFormsOfALoginWithAToken(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serveTokens(t)
		token := s.issuer.Token("app", map[string]any{"oid": "1234"})
		s.expect(s.pipe(), "HELLO 3 AUTH app "+token, "%")
		s.expect(s.pipe(), "AUTH 1234 "+token, "+OK")
		s.expect(s.pipe(), "AUTH plain "+token, wrongPass)
		s.expect(s.pipe(), "AUTH "+token, wrongPass)
		s.expect(s.pipe(), fmt.Sprintf("AUTH app %q", ""), wrongPass)

		s.engine.Lock()
		s.engine.Users.SetAlias("app")
		s.engine.Unlock()
		s.expect(s.pipe(), "AUTH "+token, "+OK")

		nc := s.loggedIn()
		s.expect(nc, "RESET", "+RESET")
		s.expect(nc, "PING", "-NOAUTH")
	})
}

func TestRelayRenewsItsLogin(t *testing.T) {
	t.Parallel()
	var hours atomic.Int64
	clock := func(now time.Time) time.Time { return now.Add(time.Duration(hours.Load()) * time.Hour) }
	s := withTokenUsers(t, serveLinksOf(t, engine.Config{Table: command.NewTable(command.Data(), engine.Rows()), Clock: clock}))
	s.log = enginetest.Lead(s.engine)
	id, err := channel.NewIdentity()
	noError(t, err)
	token := s.issuer.Token("app", nil)
	connect := func() *handRelay {
		r := &handRelay{t: t, id: id, login: &channel.Login{User: "app", Token: token}}
		r.dial(s.served, nil)
		return r
	}
	renew := func(r *handRelay, token string) {
		_, err := r.nc.Write(channel.AppendRenewal(nil, token))
		noError(t, err)
		r.want(r.ask("PING"), "+PONG")
	}

	renewed, refused := connect(), connect()
	hours.Store(11)
	renew(renewed, token)
	renew(refused, s.issuer.Token("stranger", nil))
	renewed.resumeAt(s.served) // the new deadline is in the session's state

	hours.Store(13)
	engine.EndExpiredLogins(s.engine)
	renewed.want(renewed.ask("ACL WHOAMI"), "$3 app")
	if _, err := io.ReadAll(refused.nc); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a login that was not renewed continues")
	}
}

func TestSidecarLogsInOnlyOnATLSPort(t *testing.T) {
	t.Parallel()
	s := withTokenUsers(t, leadLinks(t))
	nc, err := channel.DialAsSidecar(t.Context(), s.addr, nil)
	noError(t, err)
	defer nc.Close()
	login := &channel.Login{User: "app", Token: s.issuer.Token("app", nil)}
	err = channel.Pass(nc, channel.Passed{Epoch: 1, Client: "127.0.0.1:1", Local: "127.0.0.1:2", TLS: true, Login: login})
	if !errors.As(err, new(channel.LoginRefusal)) {
		t.Errorf("got %v", err)
	}
}
