// Package nameserver has slow and silent name servers, for tests of time limits.
package nameserver

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// SilentFirst is a little more than the system's resolver waits by default for a silent server, before it asks the next.
const SilentFirst = 5*time.Second + 100*time.Millisecond

// Package net creates the locks of its configuration at the first lookup. If that ran in another test's virtual time,
// a lookup in real time would crash the process.
func init() {
	offline := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }}
	_, _ = offline.LookupHost(context.Background(), "first.test") // it fails, without a request
}

// Slow returns the LookupHost of a resolver to which every name is 127.0.0.1, after a delay. It asks no other server.
func Slow(t *testing.T, delay time.Duration) func(ctx context.Context, host string) ([]string, error) {
	t.Helper()
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(serve(socket, func(query []byte) []byte {
		_ = backoff.Sleep(t.Context(), delay)
		return answer(query, netip.AddrFrom4([4]byte{127, 0, 0, 1}))
	}))

	resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		nc, err := net.DialUDP("udp", nil, socket.LocalAddr().(*net.UDPAddr))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(t.Context(), func() { nc.Close() })
		return patient{nc}, nil
	}}
	return func(ctx context.Context, host string) ([]string, error) {
		addresses, err := resolver.LookupHost(ctx, host)
		if ctx.Err() != nil { // patient has ignored the caller's deadline too
			return nil, ctx.Err()
		}
		return addresses, err
	}
}

// patient ignores the timeout of this machine's resolv.conf.
type patient struct{ *net.UDPConn }

func (patient) SetDeadline(time.Time) error { return nil }

// Server is a name server for other processes.
type Server struct {
	Queries atomic.Int64 // how many it has received
	Stop    func()
}

// Start answers every query on a socket with the same addresses. Without any, the server is silent.
func Start(socket net.PacketConn, addresses ...netip.Addr) *Server {
	s := new(Server)
	s.Stop = serve(socket, func(query []byte) []byte {
		s.Queries.Add(1)
		if len(addresses) == 0 {
			return nil
		}
		return answer(query, addresses...)
	})
	return s
}

// serve sends the reply to each query, unless that is nil. stop closes the socket, and waits for the replies.
func serve(socket net.PacketConn, replyTo func(query []byte) []byte) (stop func()) {
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			query := make([]byte, 1500)
			n, client, err := socket.ReadFrom(query)
			if err != nil {
				return
			}
			serving.Go(func() {
				if reply := replyTo(query[:n]); reply != nil {
					_, _ = socket.WriteTo(reply, client) // the test may have ended
				}
			})
		}
	})
	return func() {
		socket.Close()
		serving.Wait()
	}
}

// answer returns nil for a malformed query.
func answer(query []byte, addresses ...netip.Addr) []byte {
	var m dnsmessage.Message
	if m.Unpack(query) != nil {
		return nil
	}
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	for _, q := range m.Questions {
		header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
		for _, a := range addresses {
			switch {
			case q.Type == dnsmessage.TypeA && a.Is4():
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: a.As4()}})
			case q.Type == dnsmessage.TypeAAAA && a.Is6():
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AAAAResource{AAAA: a.As16()}})
			}
		}
	}
	reply, _ := m.Pack()
	return reply
}
