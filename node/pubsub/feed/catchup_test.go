package feed

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// startWithPeer runs a hub whose peer confirms each Sync with a record of a kind. syncs receives those requests.
func startWithPeer(t *testing.T, synced string) (_ *Hub, syncs chan string) {
	own, peer := net.Pipe()
	syncs = make(chan string, 8)
	h := NewHub(Config{
		Self:   func() Peer { return Peer{Key: "self"} },
		Dial:   func(context.Context, Peer) (Conn, error) { return own, nil },
		Missed: func() { t.Error("the node's own subscribers were closed") }, Progress: func() {}, Logger: slog.New(slog.DiscardHandler),
	})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { h.Run(t.Context()) })
	running.Go(func() {
		rd := resp.NewReader(resp.Limits{})
		rd.SetAuthenticated(true)
		for rd.Fill(peer) == nil {
			for words, ok, _ := rd.Next(); ok; words, ok, _ = rd.Next() {
				if words[0][0] == Sync {
					syncs <- string(bytes.Join(words, []byte(" ")))
					var w resp.Writer
					w.BulkStrings([]string{"0", synced, "1", "1"})
					peer.Write(w.B)
				}
			}
		}
	})
	return h, syncs
}

// An older node numbers no messages, and would end its feed at the longer Sync.
func TestOlderPeerIsNotAskedToResend(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h, syncs := startWithPeer(t, Synced)
		h.SetPeers([]Peer{{Key: "old"}})
		h.Want([]Topic{{pubsub.Channel, "news"}})
		synctest.Wait()
		if got := h.Positions(0); got != nil {
			t.Errorf("the positions are %v", got)
		}

		h.CatchUp([]Position{{Peer: Peer{Key: "self"}}})
		synctest.Wait()
		if h.CaughtUp() {
			t.Error("the hub has caught up")
		}
		for len(syncs) > 0 {
			if got := <-syncs; got != "? 0" {
				t.Errorf("the peer got %q", got)
			}
		}
	})
}

// The previous primary may learn of a new process first. This node's own subscribers still need its first messages.
func TestPeerFromPositionsIsReplayed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h, syncs := startWithPeer(t, Numbered(Synced, 9))
		h.SetPeers(nil)
		h.Want([]Topic{{pubsub.Channel, "news"}})
		h.CatchUp([]Position{{Peer: Peer{Key: "new"}, Number: 7}})
		h.AwaitCatchUp()
		if got := <-syncs; got != "? 1 1 7" || !h.CaughtUp() {
			t.Errorf("the peer got %q; caught up: %t", got, h.CaughtUp())
		}
	})
}
