package quickack

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"golang.org/x/sys/unix"
)

// The handler runs after the handshake and before any further write, so it sees how the request was acknowledged.
func TestListenerAcknowledgesTheHandshake(t *testing.T) {
	accepted := make(chan net.Conn, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if delays(t, (<-accepted).(*net.TCPConn)) {
			t.Error("the socket delays its ACKs after the handshake")
		}
	}))
	server.Listener = Listener(reporting{server.Listener, accepted})
	server.StartTLS()
	defer server.Close()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := server.Client().Do(request)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
}

type reporting struct {
	net.Listener
	accepted chan<- net.Conn
}

func (l reporting) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err == nil {
		l.accepted <- nc
	}
	return nc, err
}

func delays(t *testing.T, nc *net.TCPConn) bool {
	raw, err := nc.SyscallConn()
	if err != nil {
		t.Error(err)
		return false
	}
	quick := 0
	_ = raw.Control(func(fd uintptr) {
		quick, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK)
	})
	return quick == 0
}
