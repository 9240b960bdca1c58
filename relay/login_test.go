package relay

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
)

func TestLoginIsRenewedOnEachLink(t *testing.T) {
	var newest atomic.Value
	newest.Store("first token")
	login := &Login{User: "app", Token: func() string { return newest.Load().(string) }, RenewEvery: time.Millisecond}
	s := script(t, false, true, func(c *Config) { c.Login = login })
	awaitRenewal := func(l *primaryLink, want string) {
		t.Helper()
		newest.Store(want)
		for string(l.requests.TakeRenewal()) != want {
			_, err := l.Read(make([]byte, 64))
			must(t, err)
		}
	}

	send(t, s.client, "a")
	l := s.next()
	if want := (channel.Login{User: "app", Token: "first token"}); *l.hello.Login != want {
		t.Errorf("a new client comes with %+v", l.hello.Login)
	}
	send(t, l, token("first")+confirm(0, ""))
	receive(t, l, "a")
	send(t, l, confirm(1, "A"))
	receive(t, s.client, "A")
	awaitRenewal(l, "second token")

	l.crash()
	l = s.next()
	if l.hello.Login != nil {
		t.Error("a resumed connection depends on a valid token")
	}
	send(t, l, confirm(1, ""))
	awaitRenewal(l, "third token")
}

// An older node would run the client's commands as the default user.
func TestOlderNodeGetsNoRequestWithoutALogin(t *testing.T) {
	login := &Login{User: "app", Token: func() string { return "token" }}
	s := script(t, false, true, func(c *Config) { c.Login = login })
	s.older.Store(true)
	send(t, s.client, "FLUSHALL\r\n")

	if sent, _ := io.ReadAll(s.next().Conn); len(sent) > 0 {
		t.Errorf("the node got %q", sent)
	}
	reply, err := io.ReadAll(s.client)
	if err != nil || !strings.HasPrefix(string(reply), "-ERR the node is too old") || !errors.Is(login.Refusal(), channel.ErrLoginIgnored) {
		t.Errorf("the client got %q, %v; the refusal is %v", reply, err, login.Refusal())
	}
	if n := login.Refusals(); n != 1 {
		t.Errorf("%d refusals were counted", n)
	}
}
