package feed

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// A client that subscribes again after a crash may already have had a peer's earlier messages, from another node.
func TestReplayReachesNoLaterSubscriber(t *testing.T) {
	peers, topics := []Peer{{ID: "peer", Key: "key"}}, []Topic{{pubsub.Channel, "news"}}
	subscribe := func(h *Hub) {
		for !h.Want(topics) {
			synctest.Wait()
		}
	}
	for name, c := range map[string]struct {
		steps    func(*Hub)
		replayed bool   // the peer has a matching message
		want     string // the first that happens to the subscriber
	}{
		"the peer started later":     {func(h *Hub) { h.SetPeers(nil); subscribe(h); h.SetPeers(peers) }, true, "old"},
		"the node knew no peers yet": {func(h *Hub) { subscribe(h); h.SetPeers(peers) }, true, "closed"},
		"the peer was unreachable":   {func(h *Hub) { h.SetPeers(peers); subscribe(h) }, true, "closed"},
		"it had published nothing":   {func(h *Hub) { h.SetPeers(peers); subscribe(h) }, false, "new"},
	} {
		bubble.Test(t, func(t *testing.T) {
			var reachable atomic.Bool
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			own, peer := net.Pipe()
			defer peer.Close()
			events := make(chan string, 8)
			h := NewHub(Config{
				Dial: func(context.Context, Peer) (Conn, error) {
					if !reachable.Swap(false) {
						return nil, errors.New("the peer does not know this node's key yet")
					}
					return own, nil
				},
				Deliver: func(_ Peer, d Delivery) { events <- string(d.Text) },
				Missed:  func() { events <- "closed" }, Progress: func() {}, Logger: slog.New(slog.DiscardHandler),
			})
			running.Go(func() { h.Run(ctx) })
			running.Go(func() { io.Copy(io.Discard, peer) })
			c.steps(h)
			reachable.Store(true)
			send := func(kind, channel, text string) {
				var w resp.Writer
				w.BulkStrings([]string{"0", kind, channel, text})
				peer.Write(w.B)
				synctest.Wait()
			}
			if c.replayed {
				send(Message, "news", "old")
			}
			send(Synced, "1", "")
			send(Message, "news", "new")
			if got := <-events; got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
