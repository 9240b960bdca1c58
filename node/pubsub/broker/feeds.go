package broker

import (
	"errors"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
)

var errFeedsEnded = errors.New("node: shutting down")

// Feeds exchanges the messages of PUBLISH with the other nodes of a cluster; see package feed. What a primary
// publishes reaches its own replicas by the Stream instead, which also orders it after the log.
type Feeds struct {
	env   *Env
	local *Subscribers

	hub        *feed.Hub // nil: not in cluster mode
	open       map[*Feed]struct{}
	unfiltered map[*Feed]struct{} // those that are due every message
	topics     pubsub.Table[*Feed]
	ended      bool

	recent      recent
	replayUntil time.Time // until when nodes that learn of this one late get its first messages
	resendUntil time.Time // see expectResend
	foreign     foreignBacklog
}

// FeedRequest is what a node sends to ask for a feed.
type FeedRequest struct {
	SameShard bool
	Numbered  bool // it understands the numbers of messages
}

// Feed sends the messages that are published here to one other node.
type Feed struct {
	FeedRequest
	feeds   *Feeds
	conn    push.Conn
	late    bool // it was opened after Feeds.End
	started bool
	last    uint64 // the number of the last message that it was sent
	closed  chan struct{}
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
func (f *Feeds) Receive(d feed.Delivery) {
	f.env.lockBetweenUnits()
	defer f.env.Lock.Unlock()
	m := message{kind: pubsub.Channel, channel: d.Channel, text: d.Text}
	current, moving := d.Accept()
	if moving {
		f.keepForeign(m)
	}
	if current {
		f.local.deliver(m)
		f.env.SendPushes()
	}
}

// Missed closes the subscribers of channels and patterns. The lock is not held.
func (f *Feeds) Missed() {
	f.env.lockBetweenUnits()
	defer f.env.Lock.Unlock()
	f.local.closeIf(func(c Subscriber) bool { return f.local.countGlobal(c) > 0 })
	f.endCatchUp()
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
	f.recent.keep(m)
	number := f.recent.count
	if number == 1 {
		f.replayUntil = time.Now().Add(backlogTime)
	}

	var plain, numbered []byte
	f.match(m, func(to *Feed) {
		if !to.started || to.last == number {
			return
		}
		to.last = number
		record := &plain
		if to.Numbered {
			record = &numbered
		}
		if *record == nil {
			*record = streamRecord(to.kind(feed.Message, number), channel, text)
		}
		f.env.Pushes.Add(to.conn, *record)
	})
	if f.recent.untold >= positionEvery {
		f.tellPosition()
	}
	return nil
}

// tellPosition tells the feeds that they have had their messages up to the last one.
func (f *Feeds) tellPosition() {
	f.recent.untold = 0
	record := streamRecord(feed.Numbered(feed.Reached, f.recent.count), nil, nil)
	for to := range f.open {
		if to.started && to.Numbered {
			f.env.Pushes.Add(to.conn, record)
		}
	}
}

// markStreamStart returns the number of the last message, and has the feeds report when they have reached it.
// It returns nil if there is no such message.
func (f *Feeds) markStreamStart() []byte {
	if f.recent.count == 0 {
		return nil
	}
	f.tellPosition()
	return strconv.AppendUint(nil, f.recent.count, 10)
}

// match calls fn at least once for each feed that is due a message.
func (f *Feeds) match(m fedMessage, fn func(*Feed)) {
	due := func(to *Feed) {
		if !m.streamed || !to.SameShard {
			fn(to)
		}
	}
	f.topics.EachListener(pubsub.Channel, m.channel, due)
	f.topics.EachPattern(m.channel, func(_ string, to *Feed) { due(to) })
	for to := range f.unfiltered {
		due(to)
	}
}

// Open starts a feed to c, which must be closed. It returns nil if the node offers none. The lock is not held.
func (f *Feeds) Open(c push.Conn, req FeedRequest) *Feed {
	f.env.Lock.Lock()
	defer f.env.Lock.Unlock()
	if f.hub == nil || f.ended && !req.Numbered {
		return nil
	}
	to := &Feed{FeedRequest: req, feeds: f, conn: c, late: f.ended, closed: make(chan struct{})}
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
		to.end()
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

// kind is the kind of a record, with the number if the other node understands that.
func (f *Feed) kind(kind string, number uint64) string {
	if !f.Numbered {
		return kind
	}
	return feed.Numbered(kind, number)
}

func (f *Feed) end() {
	f.conn.Push(streamRecord(f.kind(feed.End, f.feeds.recent.count), nil, nil), 0, 0)
}

// Handle executes a request of the other node. After an error the feed must be closed. Only a Sync that repeats messages
// waits for a slow script. The lock is not held.
func (f *Feed) Handle(r feed.Request) error {
	all := f.feeds
	all.env.Lock.Lock()
	defer all.env.Lock.Unlock()
	switch topics := &all.topics; {
	case r.Op == feed.Subscribe:
		topics.Subscribe(f, r.Topic.Kind, r.Topic.Name)
	case r.Op == feed.Unsubscribe:
		topics.Unsubscribe(f, r.Topic.Kind, r.Topic.Name)
		all.expectResend()
	case f.late && !r.Resend:
		return errFeedsEnded
	default:
		f.sync(r)
	}
	return nil
}

func (f *Feed) sync(r feed.Request) {
	all := f.feeds
	replay := r.Replay && !f.started
	if replay || r.Resend {
		all.env.AwaitScript() // its messages are kept before its writes are in the log
	}
	complete := !replay || f.replay()
	var resent []byte
	if r.Resend {
		resent = feed.Flag(!(r.Replay && r.After == 0 && all.replayExpired()) && f.resend(r.After))
	}

	f.started = true
	delete(all.unfiltered, f)
	if r.All {
		all.unfiltered[f] = struct{}{}
	}

	kind := f.kind(feed.Synced, all.recent.count)
	if all.env.InScript() {
		kind = feed.Synced // the script's messages have numbers, but are not sent yet
	}
	f.conn.Push(streamRecord(kind, feed.Flag(complete), resent), 0, 0)
	if f.late {
		f.end()
	}
}

// replayExpired reports whether the first messages of the process are too old for a node that has not known it.
func (f *Feeds) replayExpired() bool { return f.recent.count > 0 && time.Now().After(f.replayUntil) }

// replay sends the matching messages since the start of the process, and reports whether it has them all.
func (f *Feed) replay() bool {
	all := f.feeds
	messages, complete := all.recent.after(0)
	if !complete || all.replayExpired() {
		return false
	}
	for i, m := range messages {
		due := false
		all.match(m, func(to *Feed) { due = due || to == f })
		if due {
			all.env.Pushes.Add(f.conn, streamRecord(f.kind(feed.Message, uint64(i+1)), m.channel, m.text))
		}
	}
	all.env.SendPushes()
	return true
}

// resend sends every message after a number, and reports whether it has them all.
func (f *Feed) resend(after uint64) bool {
	all := f.feeds
	messages, complete := all.recent.after(after)
	for _, m := range messages {
		all.env.Pushes.Add(f.conn, streamRecord(feed.Resent, m.channel, m.text))
	}
	all.env.SendPushes()
	return complete
}

// Close forgets a feed whose connection has ended. The lock is not held.
func (f *Feed) Close() {
	all := f.feeds
	for done := false; !done; {
		all.env.Lock.Lock()
		if !all.ended && all.topics.Listens(f) {
			all.expectResend()
		}
		delete(all.open, f)
		delete(all.unfiltered, f)
		done = all.topics.Forget(f, forgetAtOnce)
		all.env.Lock.Unlock()
	}
	close(f.closed)
}
