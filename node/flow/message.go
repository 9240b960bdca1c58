package flow

import "sync/atomic"

// Message is a push that several connections hold. It counts once, for as long as any of them does.
type Message struct {
	Data []byte
	// Framed is Data as a resumable link sends it. The first such link sets it, under the engine's lock.
	Framed *Message

	holders atomic.Int32
}

// Hold notes that another connection has m.
func (b *Budget) Hold(m *Message) {
	if m.holders.Add(1) == 1 {
		b.AddPushes(int64(cap(m.Data)))
		b.AddReplies(int64(cap(m.Data)))
	}
}

// Drop undoes Hold.
func (b *Budget) Drop(m *Message) {
	if m.holders.Add(-1) == 0 {
		b.AddPushes(-int64(cap(m.Data)))
		b.AddReplies(-int64(cap(m.Data)))
	}
}
