package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// signal is an event that a test causes by closing it.
type signal chan struct{}

func (s signal) await(ctx context.Context) error {
	select {
	case <-s:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// detoured is a client whose request "a" has reached another relay. The test plays that relay.
type detoured struct {
	relay          *Relay
	client, other  net.Conn
	obsolete, over signal
}

// unroutableDialer reaches no host.
type unroutableDialer struct{}

func (unroutableDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, syscall.EHOSTUNREACH
}

func startDetoured(t *testing.T) *detoured {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	id, err := channel.NewIdentityOn(unroutableDialer{})
	must(t, err)
	d := &detoured{obsolete: make(signal), over: make(signal)}
	target := Target{Addr: ln.Addr().String(), Key: "k", Over: d.over.await, Detour: &Detour{
		Dial:     func(context.Context) (net.Conn, error) { return net.Dial("tcp", ln.Addr().String()) },
		Obsolete: d.obsolete.await,
	}}
	d.relay = start(t, func(c *Config) {
		c.Identity, c.slack = id, testenv.Patience
		c.Find = func(context.Context) (Target, error) { return target, nil }
	})

	d.client, err = net.Dial("tcp", d.relay.Addr())
	must(t, err)
	t.Cleanup(func() { d.client.Close() })
	send(t, d.client, "a")
	d.other, err = ln.Accept()
	must(t, err)
	t.Cleanup(func() { d.other.Close() })
	deadline := time.Now().Add(testenv.Patience)
	must(t, d.client.SetDeadline(deadline), d.other.SetDeadline(deadline))
	receive(t, d.other, "a")
	return d
}

func TestLeavingADetourLosesNoReply(t *testing.T) {
	t.Parallel()
	d := startDetoured(t)
	close(d.obsolete)
	must(t, d.other.SetReadDeadline(time.Now().Add(testenv.QuietPeriod)))
	if _, err := d.other.Read(make([]byte, 1)); errors.Is(err, io.EOF) {
		t.Fatal("a client that waits for a reply has left the detour")
	}
	must(t, d.other.SetReadDeadline(time.Now().Add(testenv.Patience)))

	// After the start of a reply, the client looks idle.
	send(t, d.other, "start")
	if rest, err := io.ReadAll(d.other); len(rest) > 0 || err != nil {
		t.Fatalf("the other relay got %q, %v", rest, err)
	}
	send(t, d.client, "b")
	send(t, d.other, " and end")
	if got := d.relay.Detoured(); got != 1 {
		t.Errorf("%d clients are on a detour", got)
	}
	must(t, d.other.Close())
	if got, err := io.ReadAll(d.client); string(got) != "start and end" || err != nil {
		t.Errorf("the client got %q, %v", got, err)
	}
}

func TestALostDetourEndsItsClients(t *testing.T) {
	t.Parallel()
	d := startDetoured(t)
	close(d.over)
	if got, err := io.ReadAll(d.client); len(got) > 0 || err != nil {
		t.Errorf("the client got %q, %v", got, err)
	}
	if _, err := io.ReadAll(d.other); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("unsent requests are not discarded: %v", err)
	}
}

func TestDetourShortensTheWait(t *testing.T) {
	for name, c := range map[string]struct {
		before, during string // what the client sends before the cut, and after it
		detour, want   time.Duration
	}{
		"an idle connection":        {"", "", 2 * time.Second, 2 * time.Second},
		"a request that was held":   {"", "INCR n\r\n", 2 * time.Second, 2 * time.Second},
		"a request that may run":    {"INCR n\r\n", "", 2 * time.Second, Patience},
		"a late detour":             {"", "", 17 * time.Second, 17 * time.Second},
		"no other relay gets to it": {"", "", time.Hour, Patience},
	} {
		bubble.Test(t, func(t *testing.T) {
			n := startSharedNode(t, func(s *mux.Stream, _ channel.Passed) { greet(s, "") })
			cut := time.Now().Add(2 * stableAfter)
			n.relay.cfg.FindToResume = func(ctx context.Context) (Target, error) { return Target{}, goesOn(ctx) }
			n.relay.cfg.AwaitDetour = func(ctx context.Context) error { return backoff.Sleep(ctx, time.Until(cut.Add(c.detour))) }
			client := n.connect()
			time.Sleep(stableAfter)
			if c.before != "" {
				send(t, client, c.before)
			}

			time.Sleep(time.Until(cut))
			(*n.link.Load()).Close()
			time.Sleep(time.Second)
			if c.during != "" {
				send(t, client, c.during)
			}
			got, _ := io.ReadAll(client)
			if waited := time.Since(cut); waited != c.want || len(got) > 0 {
				t.Errorf("%s: the client waited %v, and got %q", name, waited, got)
			}
		})
	}
}
