package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// relayed is a primary behind a real relay.
type relayed struct {
	*served
	relay   *relay.Relay
	port    string
	id      atomic.Pointer[channel.Identity] // the relay's, and the only one that the primary knows
	sidecar bool
	local   atomic.Bool // the relay tries the Unix socket
}

func (s *relayed) DialForLoop(ctx context.Context, addr, key string) (*tlsconn.Conn, error) {
	if s.sidecar {
		return channel.DialAsSidecar(ctx, addr, nil)
	}
	return s.id.Load().DialForLoop(ctx, addr, key)
}

func (s *relayed) dialLocal(ctx context.Context, addr, key string) (*channel.Local, error) {
	if !s.local.Load() {
		return nil, errors.ErrUnsupported
	}
	return s.id.Load().DialLocal(ctx, addr, key)
}

func newIdentity(t *testing.T) *channel.Identity {
	id, err := channel.NewIdentity()
	noError(t, err)
	return id
}

func serveRelayed(t *testing.T, resumable, sidecar bool) *relayed {
	s, id := &relayed{sidecar: sidecar}, newIdentity(t)
	s.id.Store(newIdentity(t))
	s.served = serveWith(t, Nodes{Key: id.Key(), LocalLinks: true, Accepting: id.Accepting(func(key string) bool { return key == s.id.Load().Key() })})
	s.settings.ResumeConnections.Store(resumable)
	s.settings.SidecarRelays.Store(sidecar)
	s.engine.LoginKey.Derive("secret", "test", 0)
	s.log = enginetest.Lead(s.engine)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	find := func(context.Context) (relay.Target, error) {
		return relay.Target{Addr: s.addr, Key: id.Key(), Epoch: 1, Over: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}, nil
	}
	r := relay.Start(relay.Config{
		Listener: ln, Identity: s, DialLocal: s.dialLocal, Find: find, FindToResume: find, Resumptions: relay.NewResumptions(nil),
		Plain: true, NoLoops: single, Most: func() int { return 1000 }, Logger: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(func() { noError(t, r.Close()) })
	s.relay, s.port = r, r.Addr()
	return s
}

func eachRelay(t *testing.T, test func(*testing.T, *relayed)) {
	t.Run("resumable", func(t *testing.T) { test(t, serveRelayed(t, true, false)) })
	t.Run("plain", func(t *testing.T) { test(t, serveRelayed(t, false, false)) })
	t.Run("sidecar", func(t *testing.T) { test(t, serveRelayed(t, true, true)) })
	t.Run("local", func(t *testing.T) {
		s := serveRelayed(t, true, false)
		s.local.Store(true)
		test(t, s)
	})
}

// crowd connects several clients for each link that the relay can have, all at once.
func (s *relayed) crowd() []*commandtest.Talker {
	clients := make([]*commandtest.Talker, 4+runtime.GOMAXPROCS(0))
	for i := range clients {
		clients[i] = commandtest.Whisper(s.t, s.port)
		clients[i].Send("CLIENT ID")
	}
	for _, c := range clients {
		c.ID = strings.TrimPrefix(c.Line(), ":")
	}
	return clients
}

func (s *relayed) awaitClients(n int) {
	s.t.Helper()
	s.awaitTrue("the number of clients", func() bool { return s.Clients() == n })
}

func TestStreamsAreClientsOfTheirOwn(t *testing.T) {
	eachRelay(t, func(t *testing.T, s *relayed) {
		clients := s.crowd()
		s.awaitClients(len(clients))
		if links := int(s.sharedLinks.Load()); links == 0 || links > len(clients)/2 {
			t.Errorf("%d clients are on %d shared links", len(clients), links)
		}
		s.settings.MaxClients.Store(int64(len(clients)))
		commandtest.Whisper(t, s.port).Expect([2]string{"PING", "-" + errMaxClients})
		s.settings.MaxClients.Store(1000)

		killed, leaving, other := clients[0], clients[1], clients[2]
		addr := regexp.MustCompile(` addr=(\S+)`).FindStringSubmatch(killed.Get("CLIENT INFO"))[1]
		if !s.sidecar && addr != killed.Conn.LocalAddr().String() {
			t.Errorf("listed as %s", addr)
		}
		other.Expect([2]string{"CLIENT KILL ADDR " + addr, ":1"})
		killed.Gone()

		leaving.Send("INCR n")
		noError(t, leaving.Conn.(*net.TCPConn).CloseWrite())
		if got, err := io.ReadAll(leaving.R); string(got) != ":1\r\n" || err != nil {
			t.Errorf("after a half-close: %q, %v", got, err)
		}
		for _, c := range clients[2:] {
			c.Expect([2]string{"EXISTS n", ":1"})
			c.Conn.Close()
		}
		if s.awaitClients(0); s.sharedLinks.Load() == 0 {
			t.Error("no link is kept for the next client")
		}
		noError(t, s.relay.Close())
		s.awaitTrue("the links to be closed", func() bool { return s.sharedLinks.Load() == 0 })
	})
}

func TestStuckStreamsDelayNoOthers(t *testing.T) {
	const gets = 16
	value := strings.Repeat("v", 1<<20)
	eachRelay(t, func(t *testing.T, s *relayed) {
		clients := s.crowd()
		slow, blocked, other := clients[0], clients[1], clients[2]
		slow.Expect([2]string{"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1048576\r\n" + value, "+OK"})
		blocked.Block("BLPOP q 0")
		slow.Send(strings.Repeat("GET k\r\n", gets) + "SET asked yes")
		s.awaitTrue("the slow client's commands to run", func() bool { return other.Get("GET asked") == "yes" })
		for _, c := range clients[2:] {
			c.Expect([2]string{"PING", "+PONG"})
		}
		if other.Expect([2]string{"RPUSH q job", ":1"}); blocked.Reply() != "[q job]" {
			t.Error("the blocked client was not served")
		}
		for range gets {
			if slow.Reply() != value {
				t.Fatal("the slow client got another value")
			}
		}
	})
}

// The relay then connects again, here with a new key. Its earlier clients stay, as on links of their own.
func TestRevokedPeerOpensNoStreams(t *testing.T) {
	s := serveRelayed(t, true, false)
	earlier, revoked := s.crowd(), s.id.Swap(newIdentity(t))
	s.awaitClients(len(earlier) + len(s.crowd()))
	onRevoked := 0
	s.each(func(c *conn) {
		if channel.PeerKey(c.peerState()) == revoked.Key() {
			onRevoked++
		}
	})
	if earlier[0].Expect([2]string{"PING", "+PONG"}); onRevoked != len(earlier) {
		t.Errorf("%d clients have come with the revoked key, want %d", onRevoked, len(earlier))
	}
}

func TestLinkPerClientBeyondTheLimit(t *testing.T) {
	s := serveRelayed(t, true, false)
	s.sharedLinks.Store(s.settings.sharedLimit())
	for _, c := range s.crowd() {
		c.Expect([2]string{"PING", "+PONG"})
	}
	s.awaitTrue("no link to be shared", func() bool { return s.sharedLinks.Load() == s.settings.sharedLimit() })
}

func TestStreamsOfASidecarAreDistrusted(t *testing.T) {
	s := leadLinks(t)
	nc, err := channel.DialAsSidecar(t.Context(), s.addr, nil)
	noError(t, err)
	const claimed = "127.0.0.9:9"
	noError(t, channel.Pass(nc, channel.Passed{Epoch: 1, Client: claimed, Local: claimed, Shared: true}))
	link := mux.New(nc, nil, nil)
	var wg sync.WaitGroup
	wg.Go(func() { _ = link.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	pass := func(p channel.Passed) (net.Conn, error) {
		st, err := link.Open()
		noError(t, err)
		t.Cleanup(func() { st.Close() })
		p.Client, p.Local = claimed, claimed
		return st, channel.Pass(st, p)
	}
	for _, p := range []channel.Passed{{Reader: true}, {Watch: true}, {Import: true}} {
		if _, err := pass(p); !errors.Is(err, channel.ErrRefused) {
			t.Errorf("%+v: %v", p, err)
		}
	}
	st, err := pass(channel.Passed{Epoch: 1})
	noError(t, err)
	_, err = io.WriteString(st, "CLIENT INFO\r\nQUIT\r\n")
	noError(t, err)
	if got, err := io.ReadAll(st); err != nil || !strings.Contains(string(got), " addr=127.0.0.1:") {
		t.Errorf("%q, %v", got, err)
	}
	s.settings.SidecarRelays.Store(false)
	if _, err := pass(channel.Passed{Epoch: 1}); err == nil || !strings.Contains(err.Error(), errSidecarsDisabled) {
		t.Errorf("a stream on a link from before sidecars were disabled: %v", err)
	}
}
