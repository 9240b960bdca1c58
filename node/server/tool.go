package server

import (
	"errors"
	"io"
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// serveTool makes an observer's connection that of a client of this node, which logs in like any other.
func (c *conn) serveTool(t *tlsConn) error {
	if !c.srv.nodes.Observes(channel.PeerKey(t.ConnectionState())) {
		return errors.Join(channel.Answer(t, "unknown observer key"), io.EOF)
	}
	if err := errors.Join(channel.Answer(t, ""), t.SetDeadline(time.Time{})); err != nil {
		return err
	}
	c.moved = nil
	c.session.WaitIn(nil) // an operator must get through while clients wait
	c.session.SetAffinity(engine.ThisNode)
	c.out.speak(t, c.loop)
	return nil
}
