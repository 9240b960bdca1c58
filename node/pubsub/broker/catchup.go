package broker

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
)

// In cluster mode, a subscriber that moves also misses what other nodes publish meanwhile. It carries its position in each
// node's messages. The first one to arrive makes the new primary fetch all later messages into a second backlog.

// resendFor is how long a node that shuts down waits for a new primary to fetch its messages.
const resendFor = 2 * time.Second

// foreignBacklog is what was published outside this node's term, after the positions of the previous primary's subscribers.
type foreignBacklog struct {
	backlog
	positions []feed.Position // nil: none has arrived in this term
	before    uint64          // the number of this node's last message before the term
}

// Positions returns how far this node's subscribers have come in the messages of each node, for Subscriptions.Positions.
// It is nil if that is unknown.
func (f *Feeds) Positions() []feed.Position {
	if f.hub == nil {
		return nil
	}
	f.expectResend()
	return f.hub.Positions(f.recent.count)
}

// expectResend delays a shutdown, because subscribers may be on their way to a node that will ask for this node's messages.
func (f *Feeds) expectResend() { f.resendUntil = time.Now().Add(resendFor) }

// ResendTime returns for how long a new primary may still ask for this node's messages, after End. The lock is not held.
func (f *Feeds) ResendTime() time.Duration {
	if f.hub == nil {
		return 0
	}
	f.env.Lock.Lock()
	defer f.env.Lock.Unlock()
	return max(time.Until(f.resendUntil), 0)
}

// CatchUp fetches the messages of other nodes that subs have missed, and blocks for a few seconds at most.
// Broker.Complete tells whether that has worked. The lock is not held.
func (f *Feeds) CatchUp(subs *Subscriptions) {
	if f.hub == nil || subs == nil || len(subs.Positions) == 0 {
		return
	}
	f.env.lockBetweenUnits()
	if f.foreign.positions == nil && f.local.backlog.continues(subs.Through) {
		f.beginCatchUp(subs.Positions)
	}
	f.env.Lock.Unlock()
	f.hub.AwaitCatchUp()
}

func (f *Feeds) beginCatchUp(positions []feed.Position) {
	f.foreign.positions = positions
	number, known := f.hub.Own(positions)
	own, complete := f.recent.after(number)
	if !known || !complete || number > f.foreign.before {
		return
	}

	// What this node has published in its term is in the term's backlog.
	term := f.local.backlog
	f.foreign.backlog = backlog{previous: term.previous, until: term.until}
	for _, m := range own[:f.foreign.before-number] {
		f.foreign.keep(message{kind: pubsub.Channel, channel: m.channel, text: m.text})
	}
	f.hub.CatchUp(positions)
}

// keepForeign adds a message of another node to the backlog, or ends the catch-up if that is full.
func (f *Feeds) keepForeign(m message) {
	f.foreign.keep(m)
	if !f.foreign.open() {
		f.endCatchUp()
	}
}

// endCatchUp drops the backlog. Subscribers that arrive later are closed.
func (f *Feeds) endCatchUp() {
	f.foreign.drop()
	if f.hub != nil {
		f.hub.EndCatchUp()
	}
}

// caughtUp reports whether the backlog has all messages of other nodes that subs have missed.
func (f *Feeds) caughtUp(subs *Subscriptions) bool {
	return f.foreign.continues(subs.Through) && slices.Equal(f.foreign.positions, subs.Positions) && f.hub.CaughtUp()
}
