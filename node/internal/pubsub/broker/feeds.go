package broker

import (
	"bytes"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/internal/pubsub/feed"
	"github.com/redoubtdb/redoubt/node/internal/pubsub/push"
)

// feedBacklogBytes bounds the first messages of the process, which are kept for backlogTime, for nodes that
// learn of it late.
const feedBacklogBytes = 1 << 20

var errFeedsEnded = errors.New("node: shutting down")

// Feeds exchanges the messages of PUBLISH with the other nodes of a cluster; see package feed. What a primary
// publishes reaches its own replicas by the Stream instead, which also orders it after the log.
type Feeds struct {
	env   *Env
	local *Subscribers

	hub    *feed.Hub // nil: not in cluster mode
	open   map[*Feed]struct{}
	topics pubsub.Table[*Feed]
	count  uint64 // of messages published here
	ended  bool

	backlog      []fedMessage // nil with count > 0: dropped
	backlogBytes int
	backlogUntil time.Time
}

type fedMessage struct {
	channel, text []byte
	streamed      bool // to the shard's replicas
}

// Feed sends the messages that are published here to one other node.
type Feed struct {
	feeds     *Feeds
	conn      push.Conn
	sameShard bool
	started   bool
	last      uint64 // the number of the last message that it was sent
	closed    chan struct{}
}

// Enable makes PUBLISH and subscriptions reach the whole cluster. It must be called before any client is served,
// and needs no lock.
func (f *Feeds) Enable(hub *feed.Hub) {
	f.hub = hub
	f.local.table.Changed = func(k pubsub.Kind, name string, has bool) {
		if k != pubsub.Shard {
			hub.Subscribed(feed.Topic{Kind: k, Name: name}, has)
		}
	}
}

// request asks the other nodes for the messages of some topics, and reports whether they have confirmed them.
func (f *Feeds) request(kind pubsub.Kind, names [][]byte) bool {
	topics := make([]feed.Topic, len(names))
	for i, name := range names {
		topics[i] = feed.Topic{Kind: kind, Name: string(name)}
	}
	return f.hub.Want(topics)
}

// Progressed lets postponed subscriptions try again. The lock is not held.
func (f *Feeds) Progressed() {
	f.env.Lock.Lock()
	defer f.env.Lock.Unlock()
	f.env.WakePostponed()
}

// Receive delivers a message that was published on another node. The lock is not held.
func (f *Feeds) Receive(channel, text []byte) {
	f.env.lockBetweenUnits()
	defer f.env.Lock.Unlock()
	f.local.deliver(message{kind: pubsub.Channel, channel: channel, text: text})
	f.env.SendPushes()
}

// Missed closes the subscribers of channels and patterns. The lock is not held.
func (f *Feeds) Missed() {
	f.env.lockBetweenUnits()
	defer f.env.Lock.Unlock()
	f.local.closeIf(func(c Subscriber) bool { return f.local.countGlobal(c) > 0 })
}

// send queues a published message for the nodes that have subscribers for it. It fails after End.
func (f *Feeds) send(channel, text []byte) error {
	switch {
	case f.hub == nil:
		return nil
	case f.ended:
		return errFeedsEnded
	}
	m := fedMessage{channel, text, f.env.Primary()}
	f.keep(m)
	var record []byte
	f.match(m, func(to *Feed) {
		if to.started && to.last != f.count {
			if to.last = f.count; record == nil {
				record = streamRecord(feed.Message, channel, text)
			}
			f.env.Pushes.Add(to.conn, record)
		}
	})
	return nil
}

// match calls fn for each topic of a feed that is due a message.
func (f *Feeds) match(m fedMessage, fn func(*Feed)) {
	due := func(to *Feed) {
		if !m.streamed || !to.sameShard {
			fn(to)
		}
	}
	f.topics.EachListener(pubsub.Channel, m.channel, due)
	f.topics.EachPattern(m.channel, func(_ string, to *Feed) { due(to) })
}

// keep counts a message and adds it to the backlog, or drops the backlog.
func (f *Feeds) keep(m fedMessage) {
	if f.count++; f.count == 1 {
		f.backlogUntil = time.Now().Add(backlogTime)
	} else if f.backlog == nil {
		return
	}
	if f.backlogBytes += backlogOverhead + len(m.channel) + len(m.text); f.backlogBytes > feedBacklogBytes || time.Now().After(f.backlogUntil) {
		f.backlog = nil
		return
	}
	m.channel, m.text = bytes.Clone(m.channel), bytes.Clone(m.text)
	f.backlog = append(f.backlog, m)
}

// Open starts a feed to c, which must be closed. It returns nil if the node offers none. The lock is not held.
func (f *Feeds) Open(c push.Conn, sameShard bool) *Feed {
	f.env.Lock.Lock()
	defer f.env.Lock.Unlock()
	if f.hub == nil || f.ended {
		return nil
	}
	to := &Feed{feeds: f, conn: c, sameShard: sameShard, closed: make(chan struct{})}
	f.open[to] = struct{}{}
	return to
}

// End tells the other nodes that they have had every message of this process, and waits at most d for them to
// close their feeds. From then on, PUBLISH closes its connection. The lock is not held.
func (f *Feeds) End(d time.Duration) {
	if f.hub == nil {
		return
	}
	var open []*Feed
	f.env.Interrupt()
	f.ended = true
	for to := range f.open {
		open = append(open, to)
		to.conn.Push(streamRecord(feed.End, nil, nil), 0, 0)
	}
	f.env.Lock.Unlock()
	timeout := time.NewTimer(d)
	defer timeout.Stop()
	for _, to := range open {
		select {
		case <-to.closed:
		case <-timeout.C:
			return
		}
	}
}

// Handle executes a request of the other node. Only the first Sync waits for a slow script. The lock is not held.
func (f *Feed) Handle(r feed.Request) {
	all := f.feeds
	all.env.Lock.Lock()
	defer all.env.Lock.Unlock()
	switch topics := &all.topics; {
	case r.Op == feed.Subscribe:
		topics.Subscribe(f, r.Topic.Kind, r.Topic.Name)
	case r.Op == feed.Unsubscribe:
		topics.Unsubscribe(f, r.Topic.Kind, r.Topic.Name)
	default:
		complete := f.started || !r.Replay || f.replay()
		f.started = true
		f.conn.Push(streamRecord(feed.Synced, feed.Flag(complete), nil), 0, 0)
	}
}

// replay sends the backlog, and reports whether that has every message of the process.
func (f *Feed) replay() bool {
	all := f.feeds
	all.env.AwaitScript() // its messages are in the backlog before its writes are in the log
	if time.Now().After(all.backlogUntil) {
		all.backlog = nil
	}
	for _, m := range all.backlog {
		due := false
		all.match(m, func(to *Feed) { due = due || to == f })
		if due {
			all.env.Pushes.Add(f.conn, streamRecord(feed.Message, m.channel, m.text))
		}
	}
	all.env.SendPushes()
	return uint64(len(all.backlog)) == all.count
}

// Close forgets a feed whose connection has ended. The lock is not held.
func (f *Feed) Close() {
	all := f.feeds
	for done := false; !done; {
		all.env.Lock.Lock()
		delete(all.open, f)
		done = all.topics.Forget(f, forgetAtOnce)
		all.env.Lock.Unlock()
	}
	close(f.closed)
}
