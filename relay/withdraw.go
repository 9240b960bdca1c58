package relay

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"
)

// reopenEvery is the pause after a port could not be opened again.
const reopenEvery = time.Second

var errWithdrawn = errors.New("the port is closed until the relay reaches the primary")

// Withdraw closes the port for a time, so that clients try another address. Each call replaces that time, and 0 opens the
// port. It returns the loopback address at which probes are answered meanwhile, or "" if the port is open. It needs
// Config.Reopen.
//
// New clients that wait for a node are turned away, as none of their requests has been sent. The others stay: their
// link may work, and only a resumption can tell them the outcome of their requests. They wait for that no longer
// than shortPatience.
func (r *Relay) Withdraw(period time.Duration) (probeAddr string) {
	// A probe needs a new connection to the node. Clients can do without, as long as a shared link works.
	return r.gate.set(period, time.Since(r.forwarded.last()) >= shortPatience)
}

// reachUnlessWithdrawn is reach for a new client.
func (r *Relay) reachUnlessWithdrawn(ctx context.Context, c *Client) (dialed, error) {
	ctx, cancel := context.WithTimeout(ctx, shortPatience)
	defer cancel()
	if r.gate != nil {
		_, open := r.gate.state()
		if open.Err() != nil {
			return dialed{}, errWithdrawn
		}
		defer context.AfterFunc(open, cancel)()
	}
	return r.reach(ctx, r.cfg.Find, c, nil)
}

// withPatience limits the wait of an established connection that has had no primary since some time. While the port is
// withdrawn or a detour works, the client would be served if it connected again, so the wait is short.
//
// A detour ends it at once, but does not shorten it for a connection with requests in doubt. The primary still runs them,
// so a blocked pop takes a job, which only a resumption can deliver.
func (r *Relay) withPatience(ctx context.Context, since time.Time, inDoubt bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithDeadline(ctx, since.Add(Patience))
	atLeast, awaitAlternative := shortPatience, r.cfg.AwaitDetour
	switch {
	case r.gate != nil:
		awaitAlternative = r.gate.awaitWithdrawal
	case awaitAlternative == nil, inDoubt:
		return ctx, cancel
	default:
		atLeast = 0
	}

	timer := time.AfterFunc(time.Until(since.Add(atLeast)), func() {
		if awaitAlternative(ctx) == nil {
			cancel()
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel()
	}
}

// gate is a listener that can exchange its port for a private one, and back.
type gate struct {
	addr   net.Addr
	listen func() (net.Listener, error)
	log    *slog.Logger

	mu       sync.Mutex
	current  net.Listener    // nil after Close
	open     context.Context // ends when the port is withdrawn
	endOpen  context.CancelFunc
	reserved io.Closer // keeps the port while it is withdrawn, and is nil otherwise
	until    time.Time
	timer    *time.Timer // calls expire
}

func newGate(cfg Config) *gate {
	g := &gate{addr: cfg.Listener.Addr(), listen: cfg.Reopen, log: cfg.Logger, current: cfg.Listener}
	g.open, g.endOpen = context.WithCancel(context.Background())
	return g
}

func (g *gate) state() (current net.Listener, open context.Context) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.current, g.open
}

// awaitWithdrawal waits until the port is withdrawn, or fails with ctx.
func (g *gate) awaitWithdrawal(ctx context.Context) error {
	_, open := g.state()
	select {
	case <-open.Done():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Addr implements net.Listener.
func (g *gate) Addr() net.Addr { return g.addr }

// Accept implements net.Listener.
func (g *gate) Accept() (net.Conn, error) {
	for ln, _ := g.state(); ln != nil; ln, _ = g.state() {
		if nc, err := ln.Accept(); !errors.Is(err, net.ErrClosed) {
			return nc, err
		}
	}
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (g *gate) Close() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current == nil {
		return net.ErrClosed
	}
	return g.replace(nil)
}

// replace closes the listener, and ends the reservation if there is one. g.mu is held.
func (g *gate) replace(next net.Listener) error {
	err := g.current.Close()
	if g.reserved != nil {
		g.timer.Stop()
		err = errors.Join(err, g.reserved.Close())
	}
	g.current, g.reserved = next, nil
	return err
}

// set is Relay.Withdraw. An open port stays open unless mayClose.
func (g *gate) set(period time.Duration, mayClose bool) (probeAddr string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.until = time.Now().Add(period)
	if period > 0 && mayClose && g.current != nil && g.reserved == nil {
		if err := g.withdraw(period); err != nil {
			g.log.Warn("cannot close the port of an unreachable primary", "port", g.addr, "err", err)
		}
	}
	if g.reopenIfDue(); g.reserved == nil {
		return ""
	}
	return g.current.Addr().String()
}

// withdraw closes the port. g.mu is held.
func (g *gate) withdraw(period time.Duration) error {
	reserved, err := reserve(g.addr.String())
	if err != nil {
		return err
	}
	private, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return errors.Join(err, reserved.Close())
	}
	err = g.replace(private)
	g.reserved, g.timer = reserved, time.AfterFunc(period, g.expire)
	g.endOpen()
	g.log.Warn("closed the port, because only other machines reach the primary", "port", g.addr)
	return err
}

func (g *gate) expire() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reopenIfDue()
}

// reopenIfDue opens a withdrawn port, or sets the timer for that. g.mu is held.
func (g *gate) reopenIfDue() {
	if g.reserved == nil {
		return
	}
	if left := time.Until(g.until); left > 0 {
		g.timer.Reset(left)
		return
	}
	ln, err := g.listen()
	if err != nil {
		g.log.Warn("cannot open the port again, retrying", "port", g.addr, "err", err)
		g.timer.Reset(reopenEvery)
		return
	}
	_ = g.replace(ln) // nothing was written to those sockets
	g.open, g.endOpen = context.WithCancel(context.Background())
	g.log.Info("opened the port again", "port", g.addr)
}
