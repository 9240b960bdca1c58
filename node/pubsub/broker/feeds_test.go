package broker

import (
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
)

// recordKinds collects the kinds of the records that a feed is sent.
type recordKinds []string

func (k *recordKinds) Push(b []byte, _, _ uint64) {
	*k = append(*k, strings.SplitN(string(b), "\r\n", 3)[1])
}

// An older node ends a feed at a record that it does not know.
func TestOnlyFeedsThatAskAreNumbered(t *testing.T) {
	for numbered, want := range map[bool]string{false: "A M M E", true: "A0 M1 P1 M2 E2"} {
		var pushes push.Queue
		b := New(Env{Lock: new(sync.Mutex), Pushes: &pushes, Primary: func() bool { return false }, InScript: func() bool { return false }})
		b.Feeds.Enable(feed.NewHub(feed.Config{}))
		var got recordKinds
		f := b.Feeds.Open(&got, FeedRequest{Numbered: numbered})
		f.Handle(feed.Request{Op: feed.Subscribe, Topic: feed.Topic{Kind: pubsub.Channel, Name: "news"}})
		f.Handle(feed.Request{Op: feed.Sync})
		b.Feeds.send([]byte("news"), make([]byte, positionEvery))
		b.Feeds.send([]byte("news"), nil)
		for _, p := range pushes.Items() {
			p.To.Push(p.Data, 0, 0)
		}
		f.end()
		if got := strings.Join(got, " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
