package relay

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func start(t *testing.T, change func(*Config)) *Relay {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	id, err := channel.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{
		Listener: ln, Identity: id, Plain: true, Most: func() int { return 10 }, Logger: slog.New(slog.DiscardHandler),
		Find: func(context.Context) (Target, error) { return Target{Here: true}, nil },
		Serve: func(_ *Relay, c *Client) {
			_, _ = io.WriteString(c.Conn, "served "+string(c.Early)+"\n")
			c.Conn.Close()
		},
	}
	if change != nil {
		change(&cfg)
	}
	r := Start(cfg)
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

// talk says something and returns all that is answered.
func talk(t *testing.T, r *Relay, say string) string {
	t.Helper()
	nc, err := net.Dial("tcp", r.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(testenv.Patience))
	_, _ = io.WriteString(nc, say)
	b, err := io.ReadAll(nc)
	if err != nil && !strings.Contains(err.Error(), "reset") {
		t.Errorf("%q: %v", say, err)
	}
	return string(b)
}

func TestWhoIsServedHow(t *testing.T) {
	if got := talk(t, start(t, nil), "P"); got != "served P\n" {
		t.Errorf("this node is the one: %q", got)
	}
	if got := talk(t, start(t, nil), "\x16\x03\x01"); got != "" {
		t.Errorf("TLS where it is not served: %q", got)
	}
	if got := talk(t, start(t, func(c *Config) { c.Plain = false }), "PING"); got != "" {
		t.Errorf("no TLS where that is all: %q", got)
	}
	if got := talk(t, start(t, func(c *Config) { c.Most = func() int { return 0 } }), "PING"); got != "-ERR max number of clients reached\r\n" {
		t.Errorf("too many: %q", got)
	}
	nobody := func(c *Config) {
		c.Find = func(context.Context) (Target, error) { return Target{}, errors.New("nobody") }
	}
	if got := talk(t, start(t, nobody), "PING"); !strings.Contains(got, "no node to reach") {
		t.Errorf("nobody there: %q", got)
	}
}

// A node that does not take the client is asked for anew, as it may be another one by then.
func TestTheNextNodeIsFound(t *testing.T) {
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gone.Close()
	asked := 0
	r := start(t, func(c *Config) {
		c.Find = func(context.Context) (Target, error) {
			asked++
			return Target{Here: asked > 3, Addr: gone.Addr().String(), Key: "k", Over: goesOn}, nil
		}
	})
	if got := talk(t, r, "P"); got != "served P\n" || asked != 4 {
		t.Errorf("%q after %d tries", got, asked)
	}
}

// goesOn is the Target.Over of a node that stays the one.
func goesOn(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }

// A host that is lost takes connections no more, or takes them and says nothing. Clients do not wait
// for it once it is known that another node is the one.
func TestASilentNodeIsGivenUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		asked := 0
		client, _ := overPipes(t, func(net.Conn) {}, func(context.Context) (Target, error) {
			asked++
			return Target{Here: asked > 1, Addr: "node:1", Key: "k", Over: func(context.Context) error { return nil }}, nil
		})
		began := time.Now()
		if got, err := io.ReadAll(client); string(got) != "served \n" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
		if took := time.Since(began); took > silentFor+tryEvery {
			t.Errorf("a client waited %v of virtual time for a node that is no longer the target", took)
		}
	})
}

// pipeDialer connects to a node in memory, which is a function that serves one connection.
type pipeDialer func(net.Conn)

func (serve pipeDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	go serve(far)
	return near, nil
}

// addressed gives a pipe the addresses that the channel requires.
type addressed struct{ net.Conn }

func (addressed) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }
func (addressed) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 2} }

// overPipes starts a relay with one client and no sockets, for tests in virtual time.
func overPipes(t *testing.T, node pipeDialer, find func(context.Context) (Target, error)) (net.Conn, *Relay) {
	t.Helper()
	id, err := channel.NewIdentityOn(node)
	if err != nil {
		t.Fatal(err)
	}
	r := start(t, func(c *Config) {
		c.Listener.Close()
		c.Listener, c.Identity, c.Find = nil, id, find
	})
	client, accepted := net.Pipe()
	t.Cleanup(func() { client.Close() })
	r.GoOn(&Client{Conn: addressed{accepted}})
	return client, r
}

// Who is waiting for a node when the relay is closed does not hold it up.
func TestCloseWhileClientsWait(t *testing.T) {
	waiting := make(chan struct{})
	r := start(t, func(c *Config) {
		c.Find = func(ctx context.Context) (Target, error) {
			close(waiting)
			<-ctx.Done()
			return Target{}, ctx.Err()
		}
	})
	nc, err := net.Dial("tcp", r.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if _, err := io.WriteString(nc, "PING\r\n"); err != nil {
		t.Fatal(err)
	}
	<-waiting // the test's end closes the relay, long before the client's patience
}

// A client stops being the relay's before the node gets it, so the node can give it back at once, even at the limit.
func TestClientIsReleasedBeforeItIsServed(t *testing.T) {
	r := start(t, func(cfg *Config) {
		serve := cfg.Serve
		cfg.Most = func() int { return 1 }
		cfg.Serve = func(r *Relay, c *Client) {
			if c.State == nil {
				r.GoOn(&Client{Conn: c.Conn, State: []byte("{}"), Early: c.Early})
				return
			}
			serve(r, c)
		}
	})
	if got := talk(t, r, "P"); got != "served P\n" {
		t.Errorf("got %q", got)
	}
}
