package engine

import (
	"bytes"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/feed"
	"github.com/redoubtdb/redoubt/node/internal/pubsub"
)

// PUBLISH in cluster mode; see package feed. A message leaves on a feed as it leaves to a subscriber, once
// everything executed before it is committed. What a primary publishes reaches its own replicas by their stream
// instead (relay.go), which also orders it after the log.

const (
	// feedBacklogBytes bounds the first messages of the process, which are kept for backlogTime, for nodes that
	// learn of it late.
	feedBacklogBytes = 1 << 20
	// firstStreamWithin is how long subscriptions on a new replica wait for the primary's stream, and
	// firstStreamEvery how often they check.
	firstStreamWithin = 2 * time.Second
	firstStreamEvery  = 5 * time.Millisecond
)

var errFeedsEnded = errors.New("node: shutting down")

// feeds is the engine's part in the messages of a cluster.
type feeds struct {
	hub    *feed.Hub // nil: not in cluster mode
	open   map[*Feed]struct{}
	topics pubsub.Table[*Feed]
	count  uint64 // of messages published here
	ended  bool

	backlog      []fedMessage // nil with count > 0: dropped
	backlogBytes int
	backlogUntil time.Time

	firstStreamUntil time.Time
}

type fedMessage struct {
	channel, text []byte
	streamed      bool // to the shard's replicas
}

// Feed sends the messages that are published here to one other node.
type Feed struct {
	s         *Session
	sameShard bool
	started   bool
	last      uint64 // the number of the last message that it was sent
	closed    chan struct{}
}

// UseFeeds makes PUBLISH and subscriptions reach the whole cluster. It must be called before any client is served.
func (e *Engine) UseFeeds(hub *feed.Hub) {
	e.messages.feeds = feeds{hub: hub, open: map[*Feed]struct{}{}}
	e.listeners.Changed = func(k pubsub.Kind, name string, has bool) {
		if k != pubsub.Shard {
			hub.Subscribed(feed.Topic{Kind: k, Name: name}, has)
		}
	}
}

// awaitsFeeds postpones SUBSCRIBE and PSUBSCRIBE until the other nodes have confirmed their topics, so that a
// message published after the reply is delivered.
func (e *Engine) awaitsFeeds(s *Session, cmd *command.Command, args [][]byte) bool {
	f, kind := &e.messages.feeds, pubsub.Channel
	if cmd.Name == "psubscribe" {
		kind = pubsub.Pattern
	}
	if f.hub == nil || s.client == nil || cmd.Name != beginnings[kind] {
		return false
	}
	topics := make([]feed.Topic, len(args)-1)
	for i, name := range args[1:] {
		topics[i] = feed.Topic{Kind: kind, Name: string(name)}
	}
	if !f.hub.Want(topics) {
		e.postpone(s)
		return true
	}
	if e.role != Replica || e.messages.begun {
		return false
	}
	now := time.Now()
	if f.firstStreamUntil.IsZero() {
		f.firstStreamUntil = now.Add(firstStreamWithin)
	}
	if now.After(f.firstStreamUntil) {
		return false
	}
	e.postpone(s)
	s.client.Sleep(now.Add(firstStreamEvery))
	return true
}

// FeedsProgressed lets postponed subscriptions try again. The lock is not held.
func (e *Engine) FeedsProgressed() {
	e.lock.Lock()
	defer e.lock.Unlock()
	e.pause.wake()
}

// HearFeed delivers a message that was published on another node. The lock is not held.
func (e *Engine) HearFeed(channel, text []byte) {
	e.Lock()
	defer e.lock.Unlock()
	e.deliver(&e.listeners, pubsub.Channel, channel, text)
	e.sendPushes()
}

// MissedFeed closes the subscribers of channels and patterns. The lock is not held.
func (e *Engine) MissedFeed() {
	e.Lock()
	defer e.lock.Unlock()
	for s := range e.clients {
		if e.listeners.Count(s, pubsub.Channel)+e.listeners.Count(s, pubsub.Pattern) > 0 {
			s.end(errMissedMessages)
		}
	}
}

// feedMessage sends a message that a client publishes to the nodes that have subscribers for it.
func (e *Engine) feedMessage(by *Session, channel, text []byte) {
	f := &e.messages.feeds
	switch {
	case f.hub == nil:
		return
	case f.ended: // the client must not take the message for sent
		by.end(errFeedsEnded)
		return
	}
	m := fedMessage{channel, text, e.term != nil}
	f.keep(m)
	var record []byte
	f.match(m, func(to *Feed) {
		if to.started && to.last != f.count {
			if to.last = f.count; record == nil {
				record = streamRecord(feed.Message, channel, text)
			}
			e.push(to.s, record)
		}
	})
}

// match calls fn for each topic of a feed that is due a message.
func (f *feeds) match(m fedMessage, fn func(*Feed)) {
	due := func(to *Feed) {
		if !m.streamed || !to.sameShard {
			fn(to)
		}
	}
	f.topics.EachListener(pubsub.Channel, m.channel, due)
	f.topics.EachPattern(m.channel, func(_ string, to *Feed) { due(to) })
}

// keep counts a message and adds it to the backlog, or drops the backlog.
func (f *feeds) keep(m fedMessage) {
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

// OpenFeed starts a feed to c, which must be closed. It returns nil if the node offers none. The lock is not held.
func (e *Engine) OpenFeed(c Client, sameShard bool) *Feed {
	e.lock.Lock()
	defer e.lock.Unlock()
	all := &e.messages.feeds
	if all.hub == nil || all.ended {
		return nil
	}
	f := &Feed{s: e.NewSession(0, Peer{}, c), sameShard: sameShard, closed: make(chan struct{})}
	all.open[f] = struct{}{}
	return f
}

// Handle executes a request of the other node. Only the first Sync waits for a slow script. The lock is not held.
func (f *Feed) Handle(r feed.Request) {
	e := f.s.e
	e.lock.Lock()
	defer e.lock.Unlock()
	switch topics := &e.messages.feeds.topics; {
	case r.Op == feed.Subscribe:
		topics.Subscribe(f, r.Topic.Kind, r.Topic.Name)
	case r.Op == feed.Unsubscribe:
		topics.Unsubscribe(f, r.Topic.Kind, r.Topic.Name)
	default:
		complete := f.started || !r.Replay || f.replay()
		f.started = true
		f.s.client.Push(streamRecord(feed.Synced, feed.Flag(complete), nil), 0, 0)
	}
}

// replay sends the backlog, and reports whether that has every message of the process.
func (f *Feed) replay() bool {
	e := f.s.e
	e.awaitScript() // its messages are in the backlog before its writes are in the log
	all := &e.messages.feeds
	if time.Now().After(all.backlogUntil) {
		all.backlog = nil
	}
	for _, m := range all.backlog {
		due := false
		all.match(m, func(to *Feed) { due = due || to == f })
		if due {
			e.push(f.s, streamRecord(feed.Message, m.channel, m.text))
		}
	}
	e.sendPushes()
	return uint64(len(all.backlog)) == all.count
}

// Close forgets a feed whose connection has ended. The lock is not held.
func (f *Feed) Close() {
	e := f.s.e
	for done := false; !done; {
		e.lock.Lock()
		delete(e.messages.feeds.open, f)
		done = e.messages.feeds.topics.Forget(f, forgetAtOnce)
		e.lock.Unlock()
	}
	close(f.closed)
}

// EndFeeds tells the other nodes that they have had every message of this process, and waits at most d for them to
// close their feeds. From then on, PUBLISH closes its connection. The lock is not held.
func (e *Engine) EndFeeds(d time.Duration) {
	all := &e.messages.feeds
	if all.hub == nil {
		return
	}
	var open []*Feed
	e.Interrupt()
	all.ended = true
	for f := range all.open {
		open = append(open, f)
		f.s.client.Push(streamRecord(feed.End, nil, nil), 0, 0)
	}
	e.lock.Unlock()
	timeout := time.NewTimer(d)
	defer timeout.Stop()
	for _, f := range open {
		select {
		case <-f.closed:
		case <-timeout.C:
			return
		}
	}
}
