// Package broker implements pub/sub on one node: its commands, keyspace notifications, and the transport of
// messages between nodes.
//
// Messages are not in the log. A [Broker] has a part for each way that they travel:
//
//   - [Subscribers] delivers them to this node's clients.
//   - [Stream] carries them from a primary to its replicas.
//   - [Feeds] carries them to the other nodes of a cluster.
//
// All three send through package push, so a message leaves once every write before it is committed. Keyspace
// notifications do not travel: each node's [Notifier] generates its own.
//
// A subscriber misses no message while it stays connected. A replica or a moving subscriber that has received the
// whole previous term gets the start of the next one replayed. In cluster mode, the new primary also fetches what
// other nodes have published meanwhile ([Feeds.CatchUp]). Where there may be a gap, the subscriber's
// connection is closed.
//
// The caller holds the engine's lock, unless a method says otherwise.
package broker

import (
	"iter"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
	"github.com/redoubtdb/redoubt/node/replica/acks"
)

// Env is what a Broker needs from the engine.
type Env struct {
	// Lock is the engine's lock. A slow script releases it in the middle of its unit.
	Lock sync.Locker
	// AwaitScript waits for the end of a slow script, and releases the lock meanwhile.
	AwaitScript func()
	// InScript reports whether a slow script is under way.
	InScript func() bool
	// Interrupt asks a slow command to stop, and takes the lock once it has.
	Interrupt func()

	Pushes *push.Queue
	// SendPushes sends pushes that were queued outside a unit.
	SendPushes func()

	// Primary reports whether the node has a term, and Tail returns what a push in that term has to wait for.
	Primary func() bool
	Tail    func() (seq, generation uint64)
	// Applied returns the last applied entry. It needs no lock.
	Applied func() uint64
	// ErrLost is the error with which the end of a term closes its streams.
	ErrLost error
	Acks    *acks.Tracker

	// Clients are all connected clients.
	Clients iter.Seq[Subscriber]
	// WakePostponed retries the commands that were postponed, see Broker.MustWait.
	WakePostponed func()
}

// lockBetweenUnits takes the lock at a time when no unit is running.
func (e *Env) lockBetweenUnits() {
	e.Lock.Lock()
	e.AwaitScript()
}

// Broker routes the messages of one node.
type Broker struct {
	Subscribers Subscribers
	Stream      Stream
	Feeds       Feeds

	backlog backlog
}

// New returns the broker of a standalone node. See Feeds.Enable for cluster mode.
func New(env Env) *Broker {
	b := &Broker{}
	b.Subscribers = Subscribers{lock: env.Lock, pushes: env.Pushes, clients: env.Clients, backlog: &b.backlog, foreign: &b.Feeds.foreign}
	b.Stream = Stream{env: &env, local: &b.Subscribers, backlog: &b.backlog, feeds: &b.Feeds, replicas: map[*replica]struct{}{}}
	b.Feeds = Feeds{env: &env, local: &b.Subscribers, open: map[*Feed]struct{}{}, unfiltered: map[*Feed]struct{}{}}
	return b
}

// publish sends a client's message everywhere, and returns the number of deliveries on this node.
func (b *Broker) publish(by Subscriber, m message) int {
	b.Stream.send(m)
	if m.kind == pubsub.Channel {
		if err := b.Feeds.send(m.channel, m.text); err != nil {
			by.Close(err) // the client must not assume that the message was sent
		}
	}
	return b.Subscribers.broadcast(m)
}

// MustWait reports whether cmd is a SUBSCRIBE or PSUBSCRIBE that must be postponed, because a message that another
// node publishes after the reply might not arrive yet. The caller retries on Env.WakePostponed, and at retry
// unless that is zero.
func (b *Broker) MustWait(cmd *command.Command, args [][]byte, onReplica bool) (retry time.Time, wait bool) {
	kind := pubsub.Channel
	if cmd.Name == subscribeWords[pubsub.Pattern] {
		kind = pubsub.Pattern
	}
	switch {
	case b.Feeds.hub == nil || cmd.Name != subscribeWords[kind]:
	case !b.Feeds.request(kind, args[1:]):
		return time.Time{}, true
	case onReplica:
		return b.Stream.awaitsFirst()
	}
	return time.Time{}, false
}

// BeginTerm is called when the node becomes the primary. previous is the epoch before the term's, 0 if there is none.
func (b *Broker) BeginTerm(previous int64) {
	b.Stream.join(b.Stream.through == previous)
	if previous != 0 {
		b.backlog = newBacklog(previous)
	}
	b.Feeds.foreign = foreignBacklog{before: b.Feeds.recent.count}
}

// EndTerm is called when the term of an epoch is over. seq and generation are its last Env.Tail.
func (b *Broker) EndTerm(epoch int64, seq, generation uint64) {
	b.Stream.end(epoch, seq, generation)
	b.backlog.drop()
	b.Feeds.endCatchUp()
}

// DropBacklog stops replaying this node's messages, because they may depend on writes that are not committed.
func (b *Broker) DropBacklog() {
	b.backlog.drop()
	b.Feeds.recent.drop()
}

// ExpireBacklog drops the backlogs whose time is over.
func (b *Broker) ExpireBacklog(now time.Time) {
	if b.backlog.open() && now.After(b.backlog.until) {
		b.backlog.drop()
	}
	if b.Feeds.foreign.open() && now.After(b.Feeds.foreign.until) {
		b.Feeds.endCatchUp()
	}
}

// Mark is the state of the messages that are kept. A unit changes none of them in place.
type Mark struct {
	backlog backlog
	recent  recent
}

// Mark returns the state to which Rewind returns if the unit that begins now is rolled back.
func (b *Broker) Mark() Mark {
	return Mark{backlog: b.backlog, recent: b.Feeds.recent}
}

// Rewind forgets the messages since a mark. The caller discards their pushes.
func (b *Broker) Rewind(m Mark) {
	b.backlog, b.Feeds.recent = m.backlog, m.recent
	for f := range b.Feeds.open {
		f.last = min(f.last, m.recent.count)
	}
}
