// Package nameserver is a slow name server on 127.0.0.1, for tests of time limits.
package nameserver

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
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
	var serving sync.WaitGroup
	t.Cleanup(func() {
		socket.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for {
			query := make([]byte, 1500)
			n, client, err := socket.ReadFrom(query)
			if err != nil {
				return
			}
			serving.Go(func() {
				_ = backoff.Sleep(t.Context(), delay)
				if reply, err := answer(query[:n]); err == nil {
					_, _ = socket.WriteTo(reply, client) // the test may have ended
				}
			})
		}
	})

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

func answer(query []byte) ([]byte, error) {
	var m dnsmessage.Message
	if err := m.Unpack(query); err != nil {
		return nil, err
	}
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	for _, q := range m.Questions {
		if q.Type == dnsmessage.TypeA {
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
			m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}})
		}
	}
	return m.Pack()
}
