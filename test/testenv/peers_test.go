package testenv

import (
	"bytes"
	"errors"
	"io"
	"net/netip"
	"testing"
)

// wire is a connection of which everything has been received.
type wire struct {
	io.Reader
	bytes.Buffer // what was answered
}

func (w *wire) Read(b []byte) (int, error) { return w.Reader.Read(b) }

func TestSOCKS(t *testing.T) {
	for _, c := range []struct {
		name, sent string
		want       error // nil: granted
	}{
		{"granted", "\x05\x01\x00\x05\x01\x00\x01\xc0\x00\x02\x01\x09\x4c", nil},
		{"several ways to authenticate", "\x05\x02\x00\x02\x05\x01\x00\x01\xc0\x00\x02\x01\x09\x4c", nil},
		{"version 4", "\x04\x01\x00", errSOCKS},
		{"version 4 of the request", "\x05\x01\x00\x04\x01\x00\x01\xc0\x00\x02\x01\x09\x4c", errSOCKS},
		{"BIND", "\x05\x01\x00\x05\x02\x00\x01\xc0\x00\x02\x01\x09\x4c", errSOCKS},
		{"a name", "\x05\x01\x00\x05\x01\x00\x03\x05etcd0\x09\x4c", errSOCKS},
		{"nothing", "", io.EOF},
		{"no ways to authenticate", "\x05\x01", io.EOF},
		{"no request", "\x05\x01\x00", io.EOF},
		{"half a request", "\x05\x01\x00\x05\x01", io.ErrUnexpectedEOF},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := &wire{Reader: bytes.NewReader([]byte(c.sent))}
			got, err := socksAccept(w)
			if !errors.Is(err, c.want) {
				t.Fatalf("%v, want %v", err, c.want)
			}
			if err != nil {
				return
			}
			if want := netip.MustParseAddrPort("192.0.2.1:2380"); got != want {
				t.Errorf("to %v, want %v", got, want)
			}
			if answer := w.String(); answer != "\x05\x00\x05\x00\x00\x01\x00\x00\x00\x00\x00\x00" {
				t.Errorf("answered % x", answer)
			}
		})
	}
}

// TestPeerNetRefuses: who asks for anything but another member is reset.
func TestPeerNetRefuses(t *testing.T) {
	n := NewPeerNet(t, []string{echoServer(t), echoServer(t)})
	ask := func(to netip.AddrPort) string {
		a := to.Addr().As4()
		return "\x05\x01\x00\x05\x01\x00\x01" + string(a[:]) + string([]byte{byte(to.Port() >> 8), byte(to.Port())})
	}
	const granted = "\x05\x00\x05\x00\x00\x01\x00\x00\x00\x00\x00\x00"
	for name, request := range map[string]string{
		"itself": ask(peerAddr(0)), "nobody": ask(peerAddr(2)), "no SOCKS": "GET / HTTP/1.1\r\n\r\n",
	} {
		conn := dial(t, n.dialers[0].Addr().String())
		send(t, conn, request)
		if got, err := io.ReadAll(conn); err == nil {
			t.Errorf("%s: answered % x", name, got)
		}
	}
	conn := dial(t, n.dialers[0].Addr().String())
	send(t, conn, ask(peerAddr(1))+"x")
	receive(t, conn, granted+"x")
	if got := n.Link(0, 1).Links(); got != 1 {
		t.Errorf("%d links", got)
	}
	stuck := dial(t, n.dialers[1].Addr().String())
	send(t, stuck, "\x05")
	n.close() // does not wait for the rest of the request
}
