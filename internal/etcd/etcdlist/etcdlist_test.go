package etcdlist

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const prefix = "/list/"

type folder struct {
	*testing.T
	cli         *clientv3.Client
	transferred int // keys
}

func newFolder(t *testing.T) *folder {
	return &folder{T: t, cli: stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)}
}

func put(key int, value any) clientv3.Op {
	return clientv3.OpPut(fmt.Sprint(prefix, key), fmt.Sprint(value))
}

func del(key int) clientv3.Op { return clientv3.OpDelete(fmt.Sprint(prefix, key)) }

func (f *folder) ok(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *folder) do(ops ...clientv3.Op) {
	_, err := f.cli.Txn(f.Context()).Then(ops...).Commit()
	f.ok(err)
}

func (f *folder) read(ctx context.Context, conditions []clientv3.Cmp, gets ...clientv3.Op) (*clientv3.TxnResponse, error) {
	resp, err := f.cli.Txn(ctx).If(conditions...).Then(gets...).Commit()
	if err == nil && resp.Succeeded {
		f.transferred += len(resp.Responses[0].GetResponseRange().Kvs)
	}
	return resp, err
}

func text(l Listing) string {
	var b strings.Builder
	for _, kv := range l.KVs {
		fmt.Fprintf(&b, "%s=%s@%d ", kv.Key, kv.Value, kv.ModRevision)
	}
	return b.String()
}

// refresh compares the result with a plain read.
func (f *folder) refresh(after string, old Listing) (Listing, bool) {
	f.Helper()
	got, changed, err := old.Refresh(f.Context(), f.read, prefix)
	f.ok(err)
	resp, err := f.cli.Get(f.Context(), prefix, clientv3.WithPrefix())
	f.ok(err)
	if want := text(Listing{KVs: resp.Kvs}); text(got) != want || got.Revision != resp.Header.Revision || !changed && text(old) != want {
		f.Fatalf("%s: changed is %t at revision %d of %d\n got %s\nwant %s", after, changed, got.Revision, resp.Header.Revision, text(got), want)
	}
	return got, changed
}

func TestRefreshEqualsPlainRead(t *testing.T) {
	f, rng := newFolder(t), rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	listings := []Listing{{}}
	for round := range 400 {
		var ops []clientv3.Op
		for _, key := range rng.Perm(3 + round/10)[:rng.IntN(4)] {
			if rng.IntN(5) == 0 {
				ops = append(ops, del(key))
			} else {
				ops = append(ops, put(key, rng.IntN(2)))
			}
		}
		f.do(ops...)
		next, _ := f.refresh(fmt.Sprint("round ", round), listings[max(0, round-rng.IntN(4))])
		listings = append(listings, next)
	}
}

func TestRefreshDetectsEveryChange(t *testing.T) {
	f := newFolder(t)
	const older, newest, other = 0, 1, 2
	for name, change := range map[string]func(*Listing){
		"nothing":          func(*Listing) { f.do(clientv3.OpPut("elsewhere", "")) },
		"update":           func(*Listing) { f.do(put(older, 2)) },
		"deletion":         func(*Listing) { f.do(del(older)) },
		"replacement":      func(*Listing) { f.do(del(older), put(other, 1)) },
		"lost update":      func(l *Listing) { l.KVs[newest].ModRevision++ },
		"reused revision":  func(l *Listing) { l.KVs[newest].Value = []byte("2") },
		"earlier revision": func(l *Listing) { l.Revision += 1 << 40 },
		"another cluster":  func(l *Listing) { l.clusterID++ },
		"another term":     func(l *Listing) { l.raftTerm++ },
	} {
		f.do(del(other), put(older, 1))
		f.do(put(newest, 1))
		known, _ := f.refresh(name, Listing{})
		change(&known)
		if _, changed := f.refresh(name, known); changed != (name != "nothing") {
			t.Errorf("%s: changed is %t", name, changed)
		}
	}
}

func TestCacheTransfersWhatHasChanged(t *testing.T) {
	const keys = 40
	f := newFolder(t)
	for key := range keys {
		f.do(put(key, 1))
	}
	var c Cache
	expect := func(after string, want int) {
		t.Helper()
		f.transferred = 0
		if l, err := c.List(t.Context(), f.read, prefix); err != nil || len(l.KVs) != keys || f.transferred != want {
			t.Fatalf("%s: transferred %d of %d keys, want %d; %v", after, f.transferred, len(l.KVs), want, err)
		}
	}
	setAge := func(age time.Duration) { c.last[prefix] = cached{c.last[prefix].Listing, time.Now().Add(-age)} }
	expect("start", keys)
	setAge(-time.Hour) // however slow the test is
	expect("no change", 0)
	f.do(put(3, 2))
	expect("change of an old key", 1)
	f.do(put(3, 3))
	expect("change of the witness", witnessStep-1)
	setAge(fullReadEvery)
	expect("expiry", keys)
}
