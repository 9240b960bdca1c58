package server

import (
	"cmp"
	"context"
	"errors"
	"net"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// The local socket accepts only shared links, whose streams are forwarded clients. Protected mode judges each of those by
// the client's own address. A relay that is refused here uses TCP.

func (s *Server) listenLocally() {
	ln, err := channel.ListenLocal(cmp.Or(s.ln.Addr(), s.ln.TLSAddr()), s.nodes.Key)
	if err != nil {
		if !errors.Is(err, errors.ErrUnsupported) {
			s.log.Info("relays on this host will connect over TCP", "err", err)
		}
		return
	}
	context.AfterFunc(s.ctx, func() { ln.Close() })
	turn := 0
	s.wg.Go(func() {
		s.accept(ln, func(nc net.Conn) {
			var p *poller.Poller
			if turn++; len(s.loops) > 0 {
				p = s.loops[turn%len(s.loops)].poller
			}
			if s.admitShared(true) {
				s.wg.Go(func() { s.serveLocal(nc, p) })
			} else {
				nc.Close()
			}
		})
	})
}

func (s *Server) serveLocal(nc net.Conn, p *poller.Poller) {
	defer s.sharedLinks.Add(-1)
	ctx, cancel := context.WithTimeout(s.ctx, s.handshake)
	defer cancel()
	link, err := channel.AcceptLocal(ctx, nc, func() (*tlsConn, error) {
		t := newTLSConn(nc, s.nodes.Accepting, s.handshakes)
		return t, t.Agree(s.handshake, nil)
	})
	if err != nil {
		s.log.Debug("refused a local link", "err", err)
		return
	}
	s.runShared(link, p, Arrival{})
}
