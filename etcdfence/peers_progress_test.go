package etcdfence

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
)

func TestWatchPeersDelaysOnlyTheProgressOfOtherShards(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		s := e.open()
		own, other := NodeInfo{ID: "a", Shard: s.id}, NodeInfo{ID: "b", Shard: s.id + 1}
		a, b := e.register(s, own), e.register(s, other)
		var told atomic.Value
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = s.WatchPeers(ctx, func(nodes []NodeInfo) { // ends with ctx
				var text string
				for _, n := range nodes {
					text += fmt.Sprint(n.ID, n.Applied, n.Role)
				}
				told.Store(text)
			})
		}()
		defer func() { cancel(); <-done }()
		after := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			if got := told.Load(); got != want {
				t.Fatalf("got %v, want %s", got, want)
			}
		}
		const soon = progressEvery / 10
		after(soon, "a0b0")
		other.Applied = 1
		b.Update(other)
		after(soon, "a0b0")
		after(etcdwatch.DefaultAudit, "a0b1")
		own.Applied = 1
		a.Update(own)
		after(soon, "a1b1")
		other.Role = "primary"
		b.Update(other)
		after(soon, "a1b1primary")
		e.ok(b.Close())
		after(soon, "a1")
	})
}
