package mux

import (
	"net"
	"os"
	"syscall"
	"testing"
)

// bare is a link's connection without TLS.
type bare struct{ net.Conn }

func (b *bare) Socket() net.Conn   { return b.Conn }
func (b *bare) Rebind(nc net.Conn) { b.Conn = nc }

// Any client can open remote links, and a large batch would delay small replies on a slow network.
func TestOnlyLocalLinksHaveALargeQueue(t *testing.T) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	must(t, err)
	defer syscall.Close(fds[1])
	file := os.NewFile(uintptr(fds[0]), "link")
	defer file.Close()
	local, err := net.FileConn(file)
	must(t, err)
	defer local.Close()
	remote, _ := net.Pipe()

	const streams = 16
	for nc, size := range map[net.Conn]int{local: localQueueSize, remote: queueSize} {
		l := New(&bare{nc}, nil, nil)
		for batch := range 2 {
			for range streams {
				_, err := open(t, l).WriteNow(make([]byte, minWindow))
				must(t, err)
			}
			if got := len(*l.queue.take()); got < size || got > size+streams*(ownShare+2*headSize) {
				t.Errorf("batch %d over %s has %d bytes, want about %d", batch, nc.LocalAddr().Network(), got, size)
			}
		}
	}
}
