package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func startWithdrawable(t *testing.T, change func(*Config)) *Relay {
	return start(t, func(c *Config) {
		c.Listener.Close()
		ln, err := Listen("127.0.0.1:0")
		must(t, err)
		c.Listener, c.Reopen = ln, func() (net.Listener, error) { return Listen(ln.Addr().String()) }
		change(c)
	})
}

func TestWithdrawnPortRefusesClientsAndStaysReserved(t *testing.T) {
	r := startWithdrawable(t, func(*Config) {})
	for range 2 {
		if got := talk(t, r, "P"); got != "served P\n" {
			t.Fatalf("the open port answers %q", got)
		}
		private := r.Withdraw(time.Hour)
		if again := r.Withdraw(time.Hour); private == "" || again != private {
			t.Fatalf("probes go to %q, and then to %q", private, again)
		}
		if _, err := net.Dial("tcp", r.Addr()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a client got %v", err)
		}
		if _, err := net.Listen("tcp", r.Addr()); !errors.Is(err, syscall.EADDRINUSE) {
			t.Fatalf("another program got %v", err)
		}
		nc, err := net.Dial("tcp", private)
		must(t, err)
		_, _ = io.WriteString(nc, "P")
		if got, _ := io.ReadAll(nc); strings.Contains(string(got), "served") {
			t.Errorf("the address for probes answers a client with %q", got)
		}
		nc.Close()
		r.Withdraw(0)
	}
	r.Withdraw(time.Hour)
	if must(t, r.Close()); r.Withdraw(time.Hour) != "" {
		t.Error("a closed relay keeps its port")
	}
}

func TestWithdrawalExpiresEvenIfListeningFailsOnce(t *testing.T) {
	var tries atomic.Int32
	reopened := make(chan struct{})
	r := startWithdrawable(t, func(c *Config) {
		reopen := c.Reopen
		c.Reopen = func() (net.Listener, error) {
			if tries.Add(1) == 1 {
				return nil, syscall.EMFILE
			}
			defer close(reopened)
			return reopen()
		}
	})
	r.Withdraw(time.Hour)
	r.Withdraw(10 * time.Millisecond)
	<-reopened
	if got := talk(t, r, "P"); got != "served P\n" {
		t.Errorf("got %q", got)
	}
}

// addGate gives a relay in virtual time a port on which nothing waits.
func addGate(t *testing.T, r *Relay) {
	ln, err := Listen("127.0.0.1:0")
	must(t, err)
	r.gate = newGate(Config{Listener: ln, Logger: r.cfg.Logger})
	t.Cleanup(func() { r.gate.Close() })
}

func TestWithdrawalShortensTheWait(t *testing.T) {
	for _, c := range []struct {
		state           string
		withdrawn, want time.Duration
	}{
		{"", time.Second, time.Second},
		{"", time.Hour, 10 * time.Second},
		{"{}", time.Second, 10 * time.Second},
		{"{}", 17 * time.Second, 17 * time.Second},
		{"{}", time.Hour, 30 * time.Second},
	} {
		bubble.Test(t, func(t *testing.T) {
			r := start(t, func(c *Config) {
				c.Listener.Close()
				c.Listener, c.Find = nil, func(ctx context.Context) (Target, error) { return Target{}, goesOn(ctx) }
			})
			addGate(t, r)
			client, accepted := net.Pipe()
			began := time.Now()
			r.GoOn(&Client{Conn: addressed{accepted}, State: append([]byte(nil), c.state...)})
			defer time.AfterFunc(c.withdrawn, func() { r.Withdraw(time.Hour) }).Stop()
			if _, _ = io.ReadAll(client); time.Since(began) != c.want {
				t.Errorf("%+v: the client waited %v", c, time.Since(began))
			}
		})
	}
}

func TestWithdrawalSparesWhatWorks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := startSharedNode(t, func(s *mux.Stream, _ channel.Passed) { greet(s, "") })
		addGate(t, n.relay)
		client := n.connect()
		if time.Sleep(time.Second); n.relay.Withdraw(time.Hour) != "" {
			t.Error("a port that forwards clients was closed")
		}
		if time.Sleep(shortPatience); n.relay.Withdraw(time.Hour) == "" {
			t.Error("the port stays open")
		}
		time.Sleep(2 * Patience)
		if _, err := io.WriteString(client, "PING\r\n"); err != nil {
			t.Errorf("a forwarded client got %v", err)
		}
	})
}
