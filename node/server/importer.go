package server

import (
	"errors"
	"io"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
)

// serveImporter makes a connection of the channel that of a trusted client, which speaks plain RESP
// from here on. It ends with the term instead of moving on: an import resumes from what is committed.
func (c *conn) serveImporter(t *tlsConn, actor string) error {
	c.moved = nil
	refused := ""
	if observes := c.srv.nodes.Observes; observes == nil || !observes(channel.PeerKey(t.ConnectionState())) {
		refused = "only observers that etcd knows may import"
	} else if err := errors.Join(c.arrive(Arrival{Primary: true}), c.session.Trust(actor)); err != nil {
		refused = err.Error()
	}
	if err := errors.Join(channel.Answer(t, refused), t.SetDeadline(time.Time{})); err != nil {
		return err
	}
	if refused != "" {
		return io.EOF
	}
	c.rd.SetAuthenticated(true)
	c.out.speak(t, c.loop)
	return nil
}
