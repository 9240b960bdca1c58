package engine

import (
	"bytes"
	"time"

	"github.com/redoubtdb/redoubt/node/internal/pubsub"
)

// Subscribers and replicas reach a new primary a moment after its term has begun. So that they
// miss nothing, the primary keeps the first messages of its term and replays them.

// Bounds of the backlog. Beyond either it is dropped, and subscribers that arrive later are closed.
const (
	backlogTime  = 15 * time.Second // longer than a forwarded client waits for a primary
	backlogBytes = 16 << 20
	// backlogOverhead is what a message takes apart from its strings.
	backlogOverhead = 96
)

// backlog is every message since the start of the term. A nil backlog is one that was dropped.
type backlog struct {
	previous int64 // the epoch before the term's
	until    time.Time
	bytes    int
	messages []keptMessage
}

type keptMessage struct {
	kind          pubsub.Kind
	channel, text []byte
	published     bool // by a client; otherwise it is a keyspace notification
}

// continues reports whether the backlog has all messages that follow the end of an epoch.
func (b *backlog) continues(epoch int64) bool { return b != nil && b.previous == epoch }

// openBacklog starts the backlog of a new term, unless it is the shard's first.
func (e *Engine) openBacklog() {
	if e.previousEpoch != 0 {
		e.messages.backlog = &backlog{previous: e.previousEpoch, until: time.Now().Add(backlogTime)}
	}
}

// keepMessage adds a copy of m to the backlog, if there is one.
func (e *Engine) keepMessage(m keptMessage) {
	b := e.messages.backlog
	if b == nil {
		return
	}
	if b.bytes += backlogOverhead + len(m.channel) + len(m.text); b.bytes > backlogBytes {
		e.messages.backlog = nil
		return
	}
	m.channel, m.text = bytes.Clone(m.channel), bytes.Clone(m.text)
	b.messages = append(b.messages, m)
}

// expireBacklog drops a backlog whose time is over.
func (e *Engine) expireBacklog(now time.Time) {
	if b := e.messages.backlog; b != nil && now.After(b.until) {
		e.messages.backlog = nil
	}
}
