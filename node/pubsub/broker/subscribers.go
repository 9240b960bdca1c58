package broker

import (
	"errors"
	"iter"
	"sync"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
)

// Errors with which a subscriber is closed.
var (
	ErrMissedMessages = errors.New("node: the subscriber may have missed messages")
	ErrChannelDenied  = errors.New("node: the connection's user may not use its channels any more")
)

// Subscriber is a client that may have subscriptions. Values for the same client must be equal.
type Subscriber interface {
	push.Recipient
	// Subscribed reports whether it is in pub/sub mode, as last set by SetSubscribed.
	Subscribed() bool
	SetSubscribed(bool)
	// SetMemory records the size of its subscriptions. Only the client's own goroutine calls it.
	SetMemory(bytes int64)
	// Close closes its connection without blocking.
	Close(error)
}

// Subscribers holds the subscriptions of this node's clients, and delivers messages to them.
type Subscribers struct {
	lock    sync.Locker
	pushes  *push.Queue
	clients iter.Seq[Subscriber]
	backlog *backlog
	foreign *foreignBacklog
	table   pubsub.Table[Subscriber]
}

var kinds = []pubsub.Kind{pubsub.Channel, pubsub.Pattern, pubsub.Shard}

// forgetAtOnce is how many subscriptions of a closed connection are removed under one hold of the lock.
const forgetAtOnce = 1 << 10

// Stats counts the names that have subscribers, and the clients that have subscriptions.
type Stats struct{ Channels, Patterns, Shard, Clients int }

// Stats returns the current counts.
func (s *Subscribers) Stats() Stats {
	t := &s.table
	return Stats{t.Names(pubsub.Channel), t.Names(pubsub.Pattern), t.Names(pubsub.Shard), t.Len()}
}

// Empty reports whether there are no subscriptions.
func (s *Subscribers) Empty() bool { return s.table.Len() == 0 }

// Count returns how many subscriptions of a kind c has.
func (s *Subscribers) Count(c Subscriber, k pubsub.Kind) int { return s.table.Count(c, k) }

// countGlobal counts the subscriptions of c to channels and patterns, which are not bound to a shard.
func (s *Subscribers) countGlobal(c Subscriber) int {
	return s.Count(c, pubsub.Channel) + s.Count(c, pubsub.Pattern)
}

// Permitted reports whether a user may have all the subscriptions of c.
func (s *Subscribers) Permitted(c Subscriber, u *acl.User) bool {
	for _, k := range kinds {
		for _, name := range s.table.Of(c, k) {
			if !u.MayHear(name, k == pubsub.Pattern) {
				return false
			}
		}
	}
	return true
}

// interested reports whether a message to a channel could reach a subscriber, now or from the backlog.
func (s *Subscribers) interested() bool {
	return s.table.Names(pubsub.Channel)+s.table.Names(pubsub.Pattern) > 0 || s.backlog.open()
}

// broadcast delivers a message that originates on this node, and returns the number of deliveries.
func (s *Subscribers) broadcast(m message) int {
	s.backlog.keep(m)
	return s.deliver(m)
}

func (s *Subscribers) deliver(m message) int { return m.deliver(&s.table, s.pushes) }

// update follows a change that c has made to its own subscriptions.
func (s *Subscribers) update(c Subscriber) {
	c.SetSubscribed(s.table.Listens(c))
	c.SetMemory(s.table.Memory(c))
}

// UnsubscribeAll takes c out of pub/sub mode, without confirmations.
func (s *Subscribers) UnsubscribeAll(c Subscriber) {
	s.forgetAll(c)
	s.update(c)
}

func (s *Subscribers) forgetAll(c Subscriber) {
	for !s.ForgetSome(c) {
	}
}

// ForgetSome removes a bounded number of a closed client's subscriptions, and reports whether none is left.
func (s *Subscribers) ForgetSome(c Subscriber) bool { return s.table.Forget(c, forgetAtOnce) }

// Forget removes all subscriptions of a closed client. The lock is not held.
func (s *Subscribers) Forget(c Subscriber) {
	for done := !c.Subscribed(); !done; {
		s.lock.Lock()
		done = s.ForgetSome(c)
		s.lock.Unlock()
	}
}

// CloseAll closes all subscribers, so that they know that they may have missed messages.
func (s *Subscribers) CloseAll() {
	if !s.Empty() {
		s.closeIf(Subscriber.Subscribed)
	}
}

func (s *Subscribers) closeIf(missed func(Subscriber) bool) {
	for c := range s.clients {
		if missed(c) {
			c.Close(ErrMissedMessages)
		}
	}
}

// EndShardChannels unsubscribes the clients from the shard channels that have moved, and tells them, as Redis
// does. They then subscribe again, and are redirected.
func (s *Subscribers) EndShardChannels(moved func(channel string) bool) {
	s.backlog.slotsLeft = true
	for _, channel := range s.table.Matching(pubsub.Shard, nil) {
		if !moved(channel) {
			continue
		}
		var subscribers []Subscriber
		s.table.EachListener(pubsub.Shard, []byte(channel), func(c Subscriber) { subscribers = append(subscribers, c) })
		for _, c := range subscribers {
			s.table.Unsubscribe(c, pubsub.Shard, channel)
			c.SetSubscribed(s.table.Listens(c)) // not update: this is not the client's goroutine
			w := resp.Writer{Proto: c.Proto()}
			w.Push(3)
			w.BulkString(unsubscribeWords[pubsub.Shard])
			w.BulkString(channel)
			w.Int(int64(s.Count(c, pubsub.Shard)))
			s.pushes.Add(c.Conn(), w.B)
		}
	}
}
