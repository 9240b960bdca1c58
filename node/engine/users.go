package engine

import (
	"errors"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
)

// errUserRemoved: the user that the client was logged in as is gone.
var errUserRemoved = errors.New("node: the connection's user was removed")

// ReplaceUsers is users.Registry.Replace. Clients continue as the user of the same name, or are
// disconnected. The lock is held.
func (e *Engine) ReplaceUsers(all map[string]*acl.User) {
	e.usersChanged(e.Users.Replace(all), nil)
	e.Router.ReleaseHeld() // logins wait for the first users
}

// Users implements users.Caller.
func (s *Session) Users() *users.Registry { return s.e.Users }

// UsersChanged implements users.Caller.
func (s *Session) UsersChanged(removed users.Removed) { s.e.usersChanged(removed, s) }

// usersChanged disconnects the clients of removed users, and subscribers that have lost a channel.
// The client that made the change, if any, gets its reply first.
func (e *Engine) usersChanged(removed users.Removed, asking *Session) {
	if len(removed) > 0 {
		for s := range e.clients {
			switch {
			case !removed[s.account]:
			case s == asking:
				s.account, s.authenticated = e.Users.Default(), false
				s.ending.setOver()
			default:
				s.end(errUserRemoved)
			}
		}
	}
	for s := range e.clients {
		switch {
		case !s.Subscribed() || s.user().Unrestricted() || e.Broker.Subscribers.Permitted(s.subscriber(), s.user()):
		case s == asking:
			s.ending.setOver()
		default:
			s.end(broker.ErrChannelDenied)
		}
	}
}
