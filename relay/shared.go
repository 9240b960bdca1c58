package relay

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// uplink is a client's connection to a node: a stream of a shared link, or a TLS connection of its own.
type uplink interface {
	net.Conn
	CloseWrite() error
}

// lane is the shared link from one event loop to one node. It lasts as long as the upstream.
type lane struct {
	mu       sync.Mutex
	link     *mux.Link
	dialing  *attempt // nil: no client is connecting
	declined bool     // the node has taken a client without sharing its link
}

// attempt is one client's try to connect, for which the others wait.
type attempt struct {
	done chan struct{}
	link *mux.Link
	err  error
}

// choose returns a link to use, or an attempt to wait for or, if first, to make. With neither, links are not shared.
func (n *lane) choose() (_ *mux.Link, _ *attempt, first bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.declined:
		return nil, nil, false
	case n.link != nil && n.link.Usable():
		return n.link, nil, false
	case n.dialing == nil:
		n.dialing, first = &attempt{done: make(chan struct{})}, true
	}
	return nil, n.dialing, first
}

// settle ends the current attempt.
func (n *lane) settle(link *mux.Link, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.dialing.link, n.dialing.err = link, err
	close(n.dialing.done)
	if n.link != nil {
		n.link.KeepAlive(false)
	}
	n.link, n.dialing, n.declined = link, nil, link == nil && err == nil
}

// retire keeps new clients off a link. It ends once it is unused.
func (n *lane) retire(link *mux.Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.link == link && link != nil {
		link.KeepAlive(false)
		n.link = nil
	}
}

// state reports whether the lane has a usable link, and whether the node has declined one.
func (n *lane) state() (linked, declined bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.link != nil && n.link.Usable(), n.declined
}

// dial forwards a client to a node, over the shared link of its lane if the node agrees.
func (r *Relay) dial(ctx context.Context, to *upstream, lane int, p channel.Passed) (dialed, error) {
	if to.Detour != nil {
		return r.dialDetour(ctx, to, p.Login)
	}
	connect := func(ctx context.Context) (uplink, error) { return r.cfg.Identity.DialForLoop(ctx, to.Addr, to.Key) }
	link, try, first := to.lanes[lane].choose()
	if first {
		var own dialed
		var err error
		if link = r.shareLocally(ctx, to, lane); link == nil {
			offer := p
			offer.Shared = true
			var mode channel.Mode
			if own, mode, err = r.negotiate(ctx, to, connect, offer, func() bool { return false }); mode == channel.Shared {
				link = r.share(own.up, to, lane)
			}
		}
		if to.lanes[lane].settle(link, err); link == nil {
			return own, err
		}
	} else if try != nil {
		<-try.done // within dialFor for each kind of link
		if link = try.link; try.err != nil {
			return dialed{}, try.err
		}
	}
	alive := func() bool { return time.Since(to.answered.last()) < dialFor }
	if link != nil {
		alive = link.Usable
		connect = func(context.Context) (uplink, error) { return link.OpenToWrite() }
	}
	// A busy primary has no substitute, and asking again would add to its load.
	d, _, err := r.negotiate(ctx, to, connect, p, func() bool { return to.Epoch > 0 && alive() })
	if errors.Is(err, channel.ErrRevoked) { // a new handshake may use a new certificate
		to.lanes[lane].retire(link)
	}
	return d, err
}

// shareLocally returns a local link, or nil if the node is to be reached over TCP.
func (r *Relay) shareLocally(ctx context.Context, to *upstream, lane int) *mux.Link {
	if r.cfg.DialLocal == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialFor+r.cfg.slack)
	defer cancel()
	defer context.AfterFunc(to.ctx, cancel)()
	nc, err := r.cfg.DialLocal(ctx, to.Addr, to.Key)
	if err != nil {
		r.cfg.Logger.Debug("there is no local link to a node, using TCP", "node", to.Addr, "err", err)
		return nil
	}
	return r.share(nc, to, lane)
}

// share runs a multiplexer over a link.
func (r *Relay) share(nc net.Conn, to *upstream, lane int) *mux.Link {
	link := mux.New(nc, r.pollerFor(nc, lane), nil)
	link.KeepAlive(true)
	r.wg.Go(func() { r.closeIfStalled(link, to) })
	r.wg.Go(func() {
		if err := link.Run(to.ctx); errors.Is(err, mux.ErrSilent) {
			r.cfg.Logger.Warn("closed a link for forwarded clients that had no heartbeat", "node", to.Addr)
		}
	})
	return link
}

// pollerFor returns the poller of a lane, or nil if goroutines must serve nc.
func (r *Relay) pollerFor(nc net.Conn, lane int) *poller.Poller {
	if _, local := nc.(*channel.Local); r.cfg.NoLoops || !local && socketOf(nc) == nil {
		return nil
	}
	p, err := r.loops.of(lane)
	if err != nil {
		r.cfg.Logger.Debug("a client is forwarded without an event loop", "err", err)
	}
	return p
}

// negotiate connects and asks the node to serve a client. It waits beyond dialFor while patient holds.
func (r *Relay) negotiate(ctx context.Context, u *upstream, connect func(context.Context) (uplink, error), p channel.Passed, patient func() bool) (_ dialed, mode channel.Mode, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var connected progress
	loggingIn := func() bool { return p.Login != nil && time.Since(connected.last()) < loginFor }
	defer cancelUnless(ctx, cancel, dialFor+r.cfg.slack, func() bool { return patient() || loggingIn() }).Stop()
	defer context.AfterFunc(u.ctx, cancel)()
	up, err := connect(ctx)
	if err != nil {
		return dialed{}, channel.Plain, err
	}
	if p.Login != nil {
		connected.note()
	}
	keep := context.AfterFunc(ctx, func() { up.Close() })
	if mode, err = channel.Negotiate(up, p); !keep() {
		err = ctx.Err()
	}
	if err != nil {
		up.Close()
		return dialed{}, channel.Plain, err
	}
	u.answered.note()
	return dialed{up: up, to: u, resumable: mode == channel.Resumable}, mode, nil
}
