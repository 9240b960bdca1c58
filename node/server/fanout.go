package server

import (
	"errors"
	"io"

	"github.com/redoubtdb/redoubt/relay/channel"
)

// serveFanout leaves a connection of the channel to the FT requests of another node.
func (c *conn) serveFanout(t *tlsConn) error {
	s := c.srv
	serve := s.nodes.Fanout(channel.PeerKey(t.ConnectionState()))
	if serve == nil {
		return errors.Join(channel.Answer(t, "only the nodes of a sharded cluster may search its shards"), io.EOF)
	}
	if err := channel.Answer(t, ""); err != nil {
		return err
	}
	c.onward = func() {
		err := serve(s.ctx, t)
		s.log.Debug("a node's search connection has ended", "addr", t.RemoteAddr(), "err", err)
	}
	return errMoved
}
