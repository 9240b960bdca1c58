package server

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// beFed accepts another node's request for a feed of messages, and leaves the connection to that.
func (c *conn) beFed(t *tlsConn, p channel.Passed) error {
	if err := errors.Join(channel.Answer(t, ""), t.SetDeadline(time.Time{})); err != nil {
		return err
	}
	c.onward = func() {
		err := c.srv.feed(t, broker.FeedRequest{SameShard: p.SameShard, Numbered: p.Numbered})
		c.srv.log.Debug("a node's message feed has ended", "addr", t.RemoteAddr(), "err", err)
	}
	return errMoved
}

// feed runs a feed until either node ends it. Its unsent messages are bounded by the output limit of replicas.
func (s *Server) feed(nc net.Conn, req broker.FeedRequest) error {
	r := &told{srv: s}
	r.out = newOutput(nc, r)
	defer r.out.close()
	defer context.AfterFunc(s.ctx, func() { r.out.end(net.ErrClosed) })()
	f := s.engine.Broker.Feeds.Open(r, req)
	if f == nil {
		return io.EOF
	}
	defer f.Close()
	rd := resp.NewReader(resp.Limits{})
	rd.SetAuthenticated(true)
	for {
		words, ok, err := rd.Next()
		if err == nil && !ok {
			err = rd.Fill(nc)
		} else if err == nil {
			var request feed.Request
			if request, err = feed.ParseRequest(words); err == nil {
				err = f.Handle(request)
			}
		}
		if err != nil {
			return errors.Join(r.out.over(), err)
		}
	}
}
