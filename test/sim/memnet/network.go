// Package memnet is TCP in memory: listeners, and buffered connections with deadlines. Package fabric
// decides when the bytes arrive. It opens no socket, and all waiting is on channels and timers, so it
// works under testing/synctest.
//
// All hosts share one address space, like the processes of one machine. Addresses are IP literals.
package memnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

const (
	// firstPort is the lowest port that is assigned automatically.
	firstPort = 32768
	// backlog is how many connections may wait for Accept; further ones are refused.
	backlog = 1024
)

// Network is an address space. The zero value is ready to use.
type Network struct {
	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	assigned  uint16
}

// Stack is a host's access to a network. Its listeners and connections are closed when the host is killed.
type Stack struct {
	net  *Network
	host *fabric.Host

	dialed sync.Map // its keys are the open *conn of DialContext
}

// Stack attaches a host.
func (n *Network) Stack(h *fabric.Host) *Stack { return &Stack{net: n, host: h} }

// freePort returns an address that has no listener. The caller holds the lock.
func (n *Network) freePort(ip netip.Addr) netip.AddrPort {
	for {
		n.assigned++
		if at := netip.AddrPortFrom(ip, firstPort|n.assigned); n.listeners[at] == nil {
			return at
		}
	}
}

// Listen is net.Listen. Port 0 picks a free port.
func (s *Stack) Listen(network, address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	n := s.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = n.freePort(at.Addr())
	}
	if old := n.listeners[at]; old != nil && old.open.Err() == nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: old.Addr(), Err: syscall.EADDRINUSE}
	}
	l := &listener{host: s.host, at: at, waiting: make(chan *conn, backlog)}
	l.open, l.close = context.WithCancel(s.host.Context())
	if n.listeners == nil {
		n.listeners = map[netip.AddrPort]*listener{}
	}
	n.listeners[at] = l
	return l, nil
}

// DialContext is net.Dialer.DialContext.
func (s *Stack) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	s.net.mu.Lock()
	l, local := s.net.listeners[at], s.net.freePort(at.Addr())
	s.net.mu.Unlock()
	peer := address // if nothing has ever listened there
	if l != nil {
		peer = l.host.Name()
	}
	listens, err := fabric.Call(ctx, s.host, peer, func() bool { return l != nil && l.open.Err() == nil })
	if err == nil && listens {
		if c := l.connect(s.host, local); c != nil {
			s.dialed.Store(c, nil)
			c.dialer = s
			return c, nil
		}
	}
	if err == nil || err == fabric.ErrRefused {
		err = syscall.ECONNREFUSED
	}
	return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(at), Err: err}
}

// Reset breaks the host's connections to an address, and discards what is in flight. Unless bothEnds is set, the
// peer does not notice.
func (s *Stack) Reset(address string, bothEnds bool) {
	for key := range s.dialed.Range {
		if c := key.(*conn); c.remote.String() == address {
			c.out.sever(bothEnds, true)
			c.in.sever(true, bothEnds)
		}
	}
}

type listener struct {
	host  *fabric.Host
	at    netip.AddrPort
	open  context.Context
	close context.CancelFunc

	mu      sync.Mutex // orders connect and Close
	waiting chan *conn
}

// connect returns the client's end of a new connection, or nil if it is refused.
func (l *listener) connect(from *fabric.Host, local netip.AddrPort) *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open.Err() != nil || len(l.waiting) == backlog {
		return nil
	}
	route := from.To(l.host.Name())
	up, down := newPipe(route), newPipe(route.Reverse())
	l.waiting <- newConn(l.host, up, down, l.at, local)
	return newConn(from, down, up, local, l.at)
}

func (l *listener) Accept() (net.Conn, error) {
	defer l.host.AwaitRunning()
	select {
	case c := <-l.waiting:
		return c, nil
	case <-l.open.Done():
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
}

// Close also closes the connections that were not accepted.
func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.close()
	for {
		select {
		case c := <-l.waiting:
			c.Close()
		default:
			return nil
		}
	}
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }
