package testenv

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// DropPackets makes the kernel discard all that clients send to the proxy, including attempts to connect, until
// restore is called. Under Blackhole alone, it would still acknowledge their packets. It needs no privilege.
func (p *Proxy) DropPackets(t TB) (restore func()) {
	t.Helper()
	each := func(set func(fd int) error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		sockets := []syscall.Conn{p.ln.(*net.TCPListener)}
		for l := range p.links {
			sockets = append(sockets, l.ends[Up])
		}
		for _, socket := range sockets {
			var failed error
			if raw, err := socket.SyscallConn(); err == nil {
				_ = raw.Control(func(fd uintptr) { failed = set(int(fd)) }) // it fails only for a closed socket
			}
			if failed != nil && !errors.Is(failed, unix.ENOENT) { // a link that came later may have no filter
				t.Fatalf("filter the proxy's packets: %v", failed)
			}
		}
	}
	acceptNothing := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	each(func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &acceptNothing)
	})
	return func() {
		each(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
	}
}
