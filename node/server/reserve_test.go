package server

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// fullServer has reached maxclients, in virtual time.
type fullServer struct {
	*served
	node, tool, relay *channel.Identity
	late              int // how many of the next dials stall before their first byte
}

func serveFull(t *testing.T) *fullServer {
	s := &fullServer{served: servePipes(t)}
	s.settings.MaxClients.Store(1)
	s.pipe()
	for _, id := range []**channel.Identity{&s.node, &s.tool, &s.relay} {
		var err error
		if *id, err = channel.NewIdentityOn(s); err != nil {
			t.Fatal(err)
		}
	}
	s.nodes = Nodes{
		Accepting: s.node.Accepting(func(string) bool { return true }),
		Leads:     func(int64) bool { return true },
		Begin:     func(int64) {},
		IsNode:    func(key string) bool { return key == s.node.Key() },
		Observes:  func(key string) bool { return key == s.tool.Key() },
		Fanout: func(string) func(context.Context, net.Conn) error {
			return func(_ context.Context, nc net.Conn) error {
				_, err := io.Copy(io.Discard, nc)
				return errors.Join(err, nc.Close())
			}
		},
	}
	return s
}

func (s *fullServer) connect() net.Conn {
	client, server := net.Pipe()
	s.t.Cleanup(func() { client.Close() })
	s.screener.start(server, Arrival{})
	return client
}

// lostWrites is a connection whose bytes never arrive.
type lostWrites struct{ net.Conn }

func (lostWrites) Write(b []byte) (int, error) { return len(b), nil }

func (s *fullServer) DialContext(context.Context, string, string) (net.Conn, error) {
	if s.late--; s.late >= 0 {
		return lostWrites{s.connect()}, nil
	}
	return s.connect(), nil
}

// link connects within the time that a relay allows.
func (s *fullServer) link(from *channel.Identity, p channel.Passed) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	nc, err := from.Dial(ctx, "127.0.0.1:1", s.node.Key())
	if err != nil {
		return nil, err
	}
	p.Client, p.Local = "127.0.0.1:2", "127.0.0.1:1"
	return nc.NetConn(), channel.Pass(nc, p)
}

func TestReserveIsBoundedByClass(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serveFull(t)
		for _, p := range []channel.Passed{{}, {Reader: true}, {Cluster: true}, {Observe: true}, {Tool: true}, {Search: true}, {Feed: true}} {
			if _, err := s.link(s.relay, p); !errors.Is(err, channel.ErrFull) {
				t.Errorf("a relay's %+v: %v", p, err)
			}
		}
		var links []net.Conn
		for _, c := range []struct {
			from   *channel.Identity
			p      channel.Passed
			places int
		}{{s.node, channel.Passed{Search: true}, 20}, {s.node, channel.Passed{Messages: 1}, 10}, {s.tool, channel.Passed{Tool: true}, 10}} {
			for range c.places {
				nc, err := s.link(c.from, c.p)
				if err != nil {
					t.Fatalf("%+v: %v", c.p, err)
				}
				links = append(links, nc)
			}
			if _, err := s.link(c.from, c.p); err == nil || !strings.Contains(err.Error(), errReserveFull) {
				t.Errorf("%+v beyond the reserve: %v", c.p, err)
			}
		}
		if synctest.Wait(); s.Reserved() != minReserve || s.Clients() != 1 {
			t.Errorf("%d links and %d clients", s.Reserved(), s.Clients())
		}
		for _, nc := range links {
			nc.Close()
		}
		if synctest.Wait(); s.Reserved() != 0 || s.Clients() != 1 {
			t.Errorf("afterwards %d links and %d clients", s.Reserved(), s.Clients())
		}
	})
}

func TestReserveUsesSpareFiles(t *testing.T) {
	for files, want := range map[int64]int{10000: 20, 10100: 70, 65536: 2048} {
		s := Settings{ClientFiles: files}
		s.MaxClients.Store(10000)
		if got := s.reserveLimit(searchLink); got != want {
			t.Errorf("%d files: %d places, want %d", files, got, want)
		}
	}
}

func TestStalledConnectionsYieldToLinks(t *testing.T) {
	const refusal = "-" + errMaxClients + "\r\n"
	for name, c := range map[string]struct {
		sends, gets string
		count       int
	}{
		"silent":              {"", refusal, 1000},
		"a command":           {"PING\r\n", refusal, 1000},
		"half a TLS record":   {"\x16\x03\x01\x01", refusal, 1000},
		"half a link's hello": {"\x16\x03\x01\x00\x12\x01\x00\x01\x00" + channel.Protocol, "", 2 * maxLinkHandshakes},
	} {
		bubble.Test(t, func(t *testing.T) {
			s, began, replies := serveFull(t), time.Now(), make(chan string, c.count)
			for i := range c.count {
				nc := s.connect()
				go func() {
					if c.sends != "" {
						io.WriteString(nc, c.sends)
					}
					b, _ := io.ReadAll(nc)
					replies <- string(b)
				}()
				if synctest.Wait(); i-len(replies) >= ExtraFiles-minReserve {
					t.Fatalf("%s: %d connections are open", name, i-len(replies))
				}
			}
			if _, err := s.link(s.node, channel.Passed{Search: true}); err != nil || time.Since(began) > time.Second {
				t.Errorf("%s: the link waited %v: %v", name, time.Since(began), err)
			}
			for range c.count {
				if got := <-replies; got != c.gets {
					t.Fatalf("%s: got %q", name, got)
				}
			}
		})
	}
}

// An older node refuses every link in the way in which this one refuses a late one.
func TestLateLinkRetriesAndNamesMaxClients(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serveFull(t)
		for late, want := range map[int]error{1: nil, 100: channel.ErrFull} {
			s.late = late
			if _, err := s.link(s.node, channel.Passed{Search: true}); !errors.Is(err, want) {
				t.Errorf("late %d times: %v", late, err)
			}
		}
	})
}
