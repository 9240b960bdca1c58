package server

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/relay/channel"
)

func TestLocalSocketServesOnlyForwardedClients(t *testing.T) {
	s := serveRelayed(t, true, false)
	s.settings.Protected.Store(true)
	nc, err := s.id.Load().DialLocal(t.Context(), s.addr, s.nodes.Key)
	noError(t, err)
	link := shareOver(t, nc)
	_, err = passOver(t, link, "127.0.0.1:1")
	noError(t, err)
	if _, err := passOver(t, link, "192.0.2.1:1"); err == nil || !strings.Contains(err.Error(), "protected mode") {
		t.Errorf("a remote client in protected mode: %v", err)
	}
	revoked := s.id.Swap(newIdentity(t))
	if _, err := passOver(t, link, "127.0.0.1:1"); !errors.Is(err, channel.ErrRevoked) {
		t.Errorf("a stream with a revoked key: %v", err)
	}
	if _, err := revoked.DialLocal(t.Context(), s.addr, s.nodes.Key); err == nil {
		t.Error("a revoked key has opened a link")
	}
	client, err := net.Dial("unix", nc.RemoteAddr().String())
	noError(t, err)
	defer client.Close()
	io.WriteString(client, "PING\r\nQUIT\r\n")
	if got, _ := io.ReadAll(client); len(got) > 0 {
		t.Errorf("a client got %q", got)
	}
	s.awaitTrue("the refused links' places", func() bool { return s.sharedLinks.Load() == 1 })
}

func TestConnectionResumesFromTheSocketOverTCP(t *testing.T) {
	s := serveRelayed(t, true, false)
	s.local.Store(true)
	c := commandtest.Whisper(t, s.port)
	c.Expect([2]string{"SELECT 3", "+OK"}, [2]string{"INCR n", ":1"})
	switchTo := func(network string) {
		s.awaitTrue("a link over "+network, func() bool {
			c.Expect([2]string{"EXISTS n", ":1"})
			done := true
			for _, nc := range s.carriers() {
				if _, local := nc.(*channel.Local); local != (network == "unix") {
					done = false
					nc.Close()
				}
			}
			return done
		})
	}
	switchTo("unix") // a stall may have made the first attempt fall back
	s.sharedLinks.Add(s.settings.sharedLimit() / 2)
	switchTo("tcp")
	c.Expect([2]string{"INCR n", ":2"})
}
