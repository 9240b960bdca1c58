package server

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// observerIdle is how long an observer may ask nothing, or not take its answer.
const observerIdle = 2 * time.Minute

// beObserved leaves a connection of the channel to an observer's questions. Each is judged by
// itself: the observer may be none any more.
func (c *conn) beObserved(t *tlsConn) error {
	s, key := c.srv, channel.PeerKey(t.ConnectionState())
	if s.nodes.Report == nil {
		return errors.Join(channel.Answer(t, "this node gives no reports"), io.EOF)
	}
	if err := channel.Answer(t, ""); err != nil {
		return err
	}
	c.onward = func() {
		defer t.Close()
		defer context.AfterFunc(s.ctx, func() { _ = t.Close() })()
		var err error
		for talk := insight.NewConn(t); err == nil; {
			if err = t.SetDeadline(time.Now().Add(observerIdle)); err == nil {
				err = talk.Answer(func(q insight.Question) (insight.Report, error) { return s.nodes.Report(key, q) })
			}
		}
		s.log.Debug("an observer is gone", "addr", t.RemoteAddr(), "why", err)
	}
	return errMoved
}
