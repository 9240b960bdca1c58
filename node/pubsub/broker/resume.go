package broker

import (
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
)

// Subscriptions are those of a client that moves to the next primary. Nodes exchange them as JSON.
type Subscriptions struct {
	Names [][][]byte `json:"names"` // by pubsub.Kind
	// Through is the epoch up to whose end the client has been sent every message.
	Through int64  `json:"through"`
	Notify  string `json:"notify,omitempty"` // notify-keyspace-events
	// Positions, in cluster mode, are how far the client has come in the messages of each node. Older nodes ignore
	// them, and close the client.
	Positions []feed.Position `json:"positions,omitempty"`
}

// Detach removes and returns the subscriptions of c, after the last message of an epoch. c stays in pub/sub mode.
// notify is this node's notify-keyspace-events. positions are those of Feeds.Positions, or nil.
func (s *Subscribers) Detach(c Subscriber, epoch int64, notify string, positions []feed.Position) *Subscriptions {
	subs := &Subscriptions{Through: epoch, Notify: notify}
	if s.countGlobal(c) > 0 {
		subs.Positions = positions
	}
	for _, k := range kinds {
		var names [][]byte
		for _, name := range s.table.Of(c, k) {
			names = append(names, []byte(name))
		}
		subs.Names = append(subs.Names, names)
	}
	s.forgetAll(c)
	return subs
}

// Complete reports whether this node has all messages that were published for subs in the cluster since they were
// detached. In cluster mode Resume needs that. owns reports whether a shard channel belongs to this shard.
func (b *Broker) Complete(subs *Subscriptions, owns func(channel []byte) bool) bool {
	for k, names := range subs.Names {
		switch {
		case len(names) == 0:
		case pubsub.Kind(k) != pubsub.Shard:
			if !b.Feeds.caughtUp(subs) {
				return false
			}
		case b.backlog.slotsLeft: // they may have come back
			return false
		case slices.ContainsFunc(names, func(name []byte) bool { return !owns(name) }):
			return false
		}
	}
	return true
}

// Resume gives c, which is logged in as u, the subscriptions that the previous primary has detached, and queues the
// messages that it has missed. notify is this node's notify-keyspace-events. After an error c must be closed.
func (s *Subscribers) Resume(c Subscriber, u *acl.User, subs *Subscriptions, notify string) error {
	switch {
	case len(subs.Names) > len(kinds):
		return errors.New("the client has a subscription that this node does not support")
	case !s.backlog.continues(subs.Through):
		return errors.New("the messages that the client has missed are not kept")
	case subs.Notify != notify:
		return errors.New("notify-keyspace-events differs here")
	}
	var own pubsub.Table[Subscriber]
	for k, names := range subs.Names {
		for _, name := range names {
			own.Subscribe(c, pubsub.Kind(k), string(name))
			s.table.Subscribe(c, pubsub.Kind(k), string(name))
		}
	}
	if s.update(c); !s.Permitted(c, u) {
		s.UnsubscribeAll(c)
		return ErrChannelDenied
	}
	if len(subs.Positions) > 0 {
		for _, m := range s.foreign.messages {
			m.deliver(&own, s.pushes)
		}
	}
	for _, m := range s.backlog.messages {
		m.deliver(&own, s.pushes)
	}
	return nil
}
