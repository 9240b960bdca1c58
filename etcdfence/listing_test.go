package etcdfence

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
)

func TestFingerprintDetectsEveryChange(t *testing.T) {
	e := newEnv(t)
	s := e.open()
	do := func(ops ...clientv3.Op) {
		_, err := e.cli.Txn(e.ctx()).Then(ops...).Commit()
		e.ok(err)
	}
	prefix := s.folders.primaries
	older, newest := prefix+"older", prefix+"newest"
	for name, change := range map[string]func(*fingerprint){
		"nothing":          func(*fingerprint) { do(clientv3.OpPut(s.folders.nodes+"elsewhere", "")) },
		"update":           func(*fingerprint) { do(clientv3.OpPut(older, "2")) },
		"deletion":         func(*fingerprint) { do(clientv3.OpDelete(older)) },
		"replacement":      func(*fingerprint) { do(clientv3.OpDelete(older), clientv3.OpPut(prefix+"other", "1")) },
		"lost update":      func(f *fingerprint) { f.newest.ModRevision++ },
		"reused revision":  func(f *fingerprint) { f.newest.Value = []byte("2") },
		"earlier revision": func(f *fingerprint) { f.rev += 1 << 40 },
	} {
		do(clientv3.OpDelete(prefix, clientv3.WithPrefix()))
		do(clientv3.OpPut(older, "1"))
		do(clientv3.OpPut(newest, "1"))
		l, _, err := s.listIfChanged(e.ctx(), prefix, fingerprint{})
		e.ok(err)
		known := l.fingerprint()
		change(&known)
		again, changed, err := s.listIfChanged(e.ctx(), prefix, known)
		e.ok(err)
		if want := name != "nothing"; changed != want || (len(again.kvs) > 0) != want || again.rev < l.rev {
			t.Errorf("%s: changed is %v, with %d keys at revision %d after %d", name, changed, len(again.kvs), again.rev, l.rev)
		}
	}
}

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
