package broker

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node/replica/acks"
)

// A subscriber or node that arrives later is replayed the messages around an aborted unit, but not its own.
func TestRewindMessages(t *testing.T) {
	b := New(Env{})
	b.BeginTerm(1)
	to := &Feed{}
	b.Feeds.open[to] = struct{}{}
	publish := func(size int) {
		text := make([]byte, size)
		b.backlog.keep(message{text: text})
		b.Feeds.recent.keep(fedMessage{text: text})
		to.last = b.Feeds.recent.count
	}
	publish(1)
	mark := b.Mark()
	publish(2)
	publish(backlogBytes)
	b.Rewind(mark)
	if len(b.backlog.messages) != 1 || len(b.Feeds.recent.messages) != 1 || b.Feeds.recent.count != 1 || to.last != 1 {
		t.Errorf("the backlogs are %+v and %+v, and the feed is at %d", b.backlog, b.Feeds.recent.messages, to.last)
	}
}

// Epoch 0 means "none", both in a replica's request and in a dropped backlog. The two must not match.
func TestBacklogContinuesOnlyThePreviousEpoch(t *testing.T) {
	for name, drop := range map[string]func(*Broker){
		"expired":   func(b *Broker) { b.ExpireBacklog(time.Now().Add(2 * backlogTime)) },
		"full":      func(b *Broker) { b.backlog.keep(message{text: make([]byte, backlogBytes)}) },
		"term over": func(b *Broker) { b.EndTerm(8, 0, 0) },
	} {
		b := New(Env{Acks: new(acks.Tracker)})
		b.BeginTerm(7)
		if !b.backlog.continues(7) || b.backlog.continues(6) {
			t.Fatalf("the backlog after epoch 7 is %+v", b.backlog)
		}
		if drop(b); b.backlog.continues(7) || b.backlog.continues(0) {
			t.Errorf("%s: the backlog is still replayed", name)
		}
	}
}
