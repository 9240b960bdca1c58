// Package floating lets a server that listens on its machine's own address also serve a floating IP address, which moves
// between machines. It does not listen on all interfaces for that, because some may be public.
//
// On Linux the address is bound before the machine has it, so it is served from the moment it arrives. Elsewhere that
// takes up to a second. An address that never arrives, such as a load balancer's, does no harm.
package floating

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	bindEvery = time.Second
	// lookupEvery is the pause between two lookups of a name, which only the resolver limits.
	lookupEvery = 10 * time.Second
)

type lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

// Extend returns a listener for own's connections, and for those to the same port of shared, which is an IP address, a
// name or "". Closing it closes own.
func Extend(own net.Listener, shared string, log *slog.Logger) net.Listener {
	return extend(own, shared, net.DefaultResolver.LookupNetIP, log)
}

func extend(own net.Listener, shared string, resolve lookup, log *slog.Logger) net.Listener {
	at, err := netip.ParseAddrPort(own.Addr().String())
	if shared == "" || err != nil || at.Addr().IsUnspecified() {
		return own
	}
	l := &listener{Listener: own, at: at, log: log, accepted: make(chan accepted), extra: map[netip.Addr]net.Listener{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.wg.Go(func() { l.forward(own) })
	l.wg.Go(func() { l.follow(shared, resolve) })
	return l
}

type accepted struct {
	conn net.Conn
	err  error
}

// listener owns a goroutine for each socket, and one that opens and closes the extra ones.
type listener struct {
	net.Listener
	at       netip.AddrPort
	log      *slog.Logger
	accepted chan accepted
	extra    map[netip.Addr]net.Listener // nil for an address that could not be bound
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.cancel()
	defer l.wg.Wait()
	return l.Listener.Close()
}

func (l *listener) forward(from net.Listener) {
	for {
		conn, err := from.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		select {
		case l.accepted <- accepted{conn, err}:
		case <-l.ctx.Done():
			if err == nil {
				conn.Close()
			}
			return
		}
	}
}

// follow listens on the addresses of shared until Close. It keeps the last ones while the name cannot be resolved.
func (l *listener) follow(shared string, resolve lookup) {
	defer l.bind(nil)
	var wanted []netip.Addr
	var resolved time.Time
	for l.ctx.Err() == nil {
		if time.Since(resolved) >= lookupEvery {
			if found, err := resolve(l.ctx, "ip", shared); err == nil {
				wanted = candidates(found, l.at.Addr())
			}
			resolved = time.Now()
		}
		l.bind(wanted)
		select {
		case <-time.After(bindEvery):
		case <-l.ctx.Done():
		}
	}
}

// candidates returns the addresses of a name that may float. A name that has the machine's own address lists machines.
func candidates(found []netip.Addr, own netip.Addr) (all []netip.Addr) {
	for _, a := range found {
		switch a = a.Unmap(); {
		case a == own:
			return nil
		case !a.IsUnspecified() && !a.IsMulticast():
			all = append(all, a)
		}
	}
	return all
}

// bind listens on exactly the wanted addresses, as far as it can.
func (l *listener) bind(wanted []netip.Addr) {
	for a, ln := range l.extra {
		if slices.Contains(wanted, a) {
			continue
		}
		if delete(l.extra, a); ln != nil {
			ln.Close()
		}
	}
	for _, a := range wanted {
		bound, tried := l.extra[a]
		if bound != nil {
			continue
		}
		ln, err := (&net.ListenConfig{Control: allowAbsent}).Listen(l.ctx, "tcp", netip.AddrPortFrom(a, l.at.Port()).String())
		if l.extra[a] = ln; err == nil {
			l.wg.Go(func() { l.forward(ln) })
		} else if !tried {
			l.log.Warn("cannot listen on the shared address, retrying", "err", err)
		}
	}
}
