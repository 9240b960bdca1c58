package broker

import (
	"bytes"
	"slices"
)

const (
	// recentBytes bounds the last messages that a node keeps of those published on it.
	recentBytes = 4 << 20
	// positionEvery is after how many bytes of messages all feeds are told their position. One whose topics are quiet would
	// otherwise fall behind the messages that are kept.
	positionEvery = recentBytes / 8
)

// recent is the last messages that were published on this node. A copy stays valid, because messages are only appended.
type recent struct {
	count    uint64 // of all messages of the process, and so the number of the last one
	messages []fedMessage
	bytes    int
	untold   int // bytes since the feeds were told their position
}

type fedMessage struct {
	channel, text []byte
	streamed      bool // to the shard's replicas
}

func (m fedMessage) size() int { return backlogOverhead + len(m.channel) + len(m.text) }

// keep numbers a message and adds a copy of it.
func (r *recent) keep(m fedMessage) {
	r.count++
	r.untold += m.size()
	if m.size() > recentBytes {
		r.drop()
		return
	}

	if r.bytes+m.size() > recentBytes {
		// A quarter at a time, because the rest is copied.
		kept := r.messages
		for len(kept) > 0 && r.bytes+m.size() > recentBytes*3/4 {
			r.bytes -= kept[0].size()
			kept = kept[1:]
		}
		r.messages = slices.Clone(kept)
	}
	m.channel, m.text = bytes.Clone(m.channel), bytes.Clone(m.text)
	r.messages = append(r.messages, m)
	r.bytes += m.size()
}

func (r *recent) drop() { r.messages, r.bytes = nil, 0 }

// after returns the messages after a number, if all of them are kept.
func (r *recent) after(number uint64) (_ []fedMessage, complete bool) {
	if number > r.count || r.count-number > uint64(len(r.messages)) {
		return nil, false
	}
	return r.messages[len(r.messages)-int(r.count-number):], true
}
