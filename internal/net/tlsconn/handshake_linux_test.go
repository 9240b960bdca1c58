package tlsconn

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A client without TCP_NODELAY sends its first command only when its handshake has been acknowledged.
func TestHandshakeIsAcknowledgedWithoutDelay(t *testing.T) {
	files := testenv.NewTLS(t)
	certificate, err := tls.LoadX509KeyPair(files.Issue("server"))
	check(t, err)
	config := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{certificate}}
	events, err := poller.New()
	check(t, err)
	defer func() { check(t, events.Release()) }()
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for err := error(nil); err == nil; {
			_, err = events.Wait(nil, false)
		}
	}()
	defer func() {
		events.Close()
		<-polled
	}()

	for _, watched := range []bool{false, true} {
		socket, handshaken := dial(t, files.Client())
		file, err := socket.File() // outlives the socket, which the poller takes over
		check(t, err)
		var nc net.Conn = socket
		if watched {
			nc, err = events.Watch(socket, nil)
			check(t, err)
		}
		check(t, New(nc, config, NewSlots()).Agree(time.Minute, nil))
		check(t, <-handshaken)
		quick, err := unix.GetsockoptInt(int(file.Fd()), unix.IPPROTO_TCP, unix.TCP_QUICKACK)
		if quick == 0 {
			t.Errorf("watched by a poller: %t: the socket delays its ACKs (%v)", watched, err)
		}
		check(t, nc.Close())
		check(t, file.Close())
	}
}

// dial returns the server's socket of a new connection, and the result of the client's handshake.
func dial(t *testing.T, config *tls.Config) (*net.TCPConn, <-chan error) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(t, err)
	defer func() { check(t, l.Close()) }()
	client, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	check(t, err)
	t.Cleanup(func() { _ = client.Close() })
	server, err := l.AcceptTCP()
	check(t, err)
	config.ServerName = "127.0.0.1"
	handshaken := make(chan error, 1)
	go func() { handshaken <- tls.Client(client, config).HandshakeContext(t.Context()) }()
	return server, handshaken
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
