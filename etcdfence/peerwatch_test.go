package etcdfence

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestWatchPeersThroughAnUpgrade(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		s, copies := e.open(), NodeCluster{Copies: true}
		own, other := NodeInfo{ID: "a", Shard: s.id, Cluster: copies}, NodeInfo{ID: "b", Shard: s.id + 1, Cluster: copies}
		a, b := e.register(s, own), e.register(s, other)
		var told atomic.Value
		var watching sync.WaitGroup
		defer watching.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		watching.Go(func() {
			_ = s.WatchPeers(ctx, func(nodes []NodeInfo) { // ends with ctx
				var text string
				for _, n := range nodes {
					text += fmt.Sprint(n.ID, n.Applied, n.Role)
				}
				told.Store(text)
			})
		})
		after := func(d time.Duration, want string) {
			t.Helper()
			if time.Sleep(d); told.Load() != want {
				t.Fatalf("got %v, want %s", told.Load(), want)
			}
		}
		const soon = progressEvery / 10
		after(soon, "a0b0")
		old := e.register(s, NodeInfo{ID: "old", Shard: s.id})
		after(etcdwatch.DefaultAudit, "a0b0old0")
		e.ok(old.Close())
		after(soon, "a0b0")

		other.Applied, other.Role = 1, "primary"
		b.Update(other)
		after(soon, "a0b0primary")
		own.Applied = 1
		a.Update(own)
		after(soon, "a1b0primary")
		after(etcdwatch.DefaultAudit, "a1b1primary")
		e.ok(b.Close())
		after(soon, "a1")
		e.register(s, NodeInfo{ID: "stray", Shard: s.id})
		after(etcdwatch.DefaultAudit, "a1stray0")
	})
}

func TestCopiesFollowTheRegistration(t *testing.T) {
	e := newEnv(t)
	s := e.open()
	info := NodeInfo{ID: "a", Shard: s.id, Cluster: NodeCluster{Copies: true}}
	await := func(directoryWrites int64) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "the copies", func(ctx context.Context) error {
			resp, err := s.read(ctx, clientv3.OpGet(s.folders.nodes+"a"), clientv3.OpGet(s.folders.peersOf(s.id)+"a"), clientv3.OpGet(s.folders.directory+"a"))
			if err != nil {
				return err
			}
			lease, whole, entry := kvOf(resp, 0).GetLease(), kvOf(resp, 1), kvOf(resp, 2)
			if string(whole.GetValue()) != mustJSON(info) || whole.GetLease() != lease || entry.GetLease() != lease || entry.GetVersion() > directoryWrites {
				return fmt.Errorf("lease %d, copies %v and %v", lease, whole, entry)
			}
			return nil
		})
	}
	r := e.register(s, info)
	info.Applied = 7
	r.Update(info)
	await(1)
	e.register(s, info) // the node's next process
	await(2)
}
