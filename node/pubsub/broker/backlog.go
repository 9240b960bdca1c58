package broker

import (
	"bytes"
	"time"
)

// Subscribers and replicas reach a new primary a moment after its term has begun. So that they
// miss nothing, the primary keeps the first messages of its term and replays them.

// Bounds of the backlog. Beyond either it is dropped, and subscribers that arrive later are closed.
const (
	backlogTime  = 15 * time.Second // from the start of the term; forwarded clients retry every second
	backlogBytes = 16 << 20
	// backlogOverhead is what a message takes apart from its strings.
	backlogOverhead = 96
)

// backlog is every message since the start of the term. The zero value is a backlog that was dropped.
type backlog struct {
	previous int64 // the epoch before the term's
	until    time.Time
	bytes    int
	messages []message

	slotsLeft bool // the shard has lost slots in this term
}

func newBacklog(previous int64) backlog {
	return backlog{previous: previous, until: time.Now().Add(backlogTime)}
}

func (b *backlog) open() bool { return b.previous != 0 }
func (b *backlog) drop()      { *b = backlog{} }

// continues reports whether the backlog has all messages that follow the end of an epoch.
func (b *backlog) continues(epoch int64) bool { return b.open() && b.previous == epoch }

// keep adds a copy of m to an open backlog, or drops the backlog if that makes it too large.
func (b *backlog) keep(m message) {
	if !b.open() {
		return
	}
	if b.bytes += backlogOverhead + len(m.channel) + len(m.text); b.bytes > backlogBytes {
		b.drop()
		return
	}
	m.channel, m.text = bytes.Clone(m.channel), bytes.Clone(m.text)
	b.messages = append(b.messages, m)
}
