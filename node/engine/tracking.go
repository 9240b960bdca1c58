package engine

import (
	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
)

// The engine's side of package tracking.

func newTracker(e *Engine) tracking.Tracker {
	return tracking.New(tracking.Env{
		Pushes: &e.pushes,
		Current: func() tracking.Client {
			if e.acting == nil {
				return nil
			}
			return e.acting.trackingClient()
		},
		Find: func(id int64) tracking.Client {
			for s := range e.clients {
				if s.id == id && !s.leaves() {
					return s.trackingClient()
				}
			}
			return nil
		},
	})
}

func clientTracking(x *command.Ctx)     { Of(x).Tracker.ClientTracking(x, SessionOf(x).trackingClient()) }
func clientCaching(x *command.Ctx)      { tracking.ClientCaching(x, SessionOf(x).tracking) }
func clientTrackingInfo(x *command.Ctx) { tracking.ClientTrackingInfo(x, SessionOf(x).tracking) }

// reader returns the client for which the reads of s are tracked: in a script, that is its caller.
func (s *Session) reader() *Session {
	if r := s.e.scripts.run; r != nil && s == s.e.scripts.client {
		return r.by
	}
	return s
}

// TrackKey implements command.KeyTracker.
func (s *Session) TrackKey(key []byte) { s.e.Tracker.RecordKey(s.reader().tracking, key) }

// trackingClient implements tracking.Client.
type trackingClient struct{ recipient }

func (s *Session) trackingClient() trackingClient { return trackingClient{recipient{s}} }

func (c trackingClient) ID() int64                   { return c.s.id }
func (c trackingClient) User() *acl.User             { return c.s.user() }
func (c trackingClient) Subscribed() bool            { return c.s.Subscribed() }
func (c trackingClient) Closing() bool               { return c.s.leaves() }
func (c trackingClient) State() *tracking.State      { return c.s.tracking }
func (c trackingClient) SetState(st *tracking.State) { c.s.tracking = st }
func (c trackingClient) MarkRedirectTarget()         { c.s.redirectTarget = true }
