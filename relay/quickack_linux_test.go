package relay

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/internal/net/poller"
)

// A client without TCP_NODELAY holds back the end of a large request until its start is acknowledged.
func TestPartOfALargeRequestIsAcknowledgedAtOnce(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	p, err := poller.New()
	must(t, err)
	defer func() { must(t, p.Release()) }()

	for size, want := range map[int]int{100: 0, 16 << 10: 1} {
		client, err := net.Dial("tcp", ln.Addr().String())
		must(t, err)
		accepted, err := ln.Accept()
		must(t, err)
		s, err := watch(p, accepted)
		must(t, err)
		s.sink = func([]byte) bool { return true }
		send(t, client, string(make([]byte, size)))
		must(t, s.socket.Control(func(fd uintptr) {
			awaitInput(t, int(fd), size)
			must(t, unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0)) // as after a reply
		}))

		n, _ := s.serve(make([]byte, streamBuffer))
		must(t, s.socket.Control(func(fd uintptr) {
			if quick, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK); quick != want || n != size {
				t.Errorf("after %d of %d bytes, TCP_QUICKACK is %d (%v)", n, size, quick, err)
			}
		}))
		must(t, s.Close(), client.Close())
	}
}

// awaitInput returns once a socket has so many bytes to read.
func awaitInput(t *testing.T, fd, size int) {
	must(t, unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT, size))
	for {
		_, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
		if err != unix.EINTR {
			must(t, err)
			return
		}
	}
}
