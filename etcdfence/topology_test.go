package etcdfence

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/wal"
)

func addingShard(number int) func(*Topology) error {
	return func(t *Topology) error {
		if !t.Has(number) {
			t.Shards = append(t.Shards, ShardEntry{Number: number, State: Joining})
		}
		return nil
	}
}

func TestTopologyIsCreatedOnlyForANewCluster(t *testing.T) {
	e := newEnv(t)
	c := e.open()
	e.ok(c.RefuseSharded(e.ctx(), "a tool"))
	created, err := c.CreateTopology(e.ctx(), 3)
	e.ok(err)
	read, err := c.Topology(e.ctx())
	e.ok(err)
	if read.ID != created.ID || !slices.Equal(read.Members(), []int{0, 1, 2}) || read.InitialMap().Owned(1).String() != "5461-10922" {
		t.Errorf("read %v", read)
	}
	_, err = c.CreateTopology(e.ctx(), 3)
	e.isErr(err, ErrSharded)
	e.isErr(c.RefuseSharded(e.ctx(), "a tool"), ErrSharded)

	e.cluster += "-old"
	_, err = e.init(Sealed{}).CreateTopology(e.ctx(), 3)
	e.isErr(err, ErrHasData)
}

func TestTopologyUpdatesAreSerializedAndValidated(t *testing.T) {
	e := newEnv(t)
	c := e.open()
	var wg sync.WaitGroup
	for number := 1; number <= 4; number++ {
		wg.Go(func() {
			if _, err := c.UpdateTopology(t.Context(), addingShard(number)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	got, err := c.UpdateTopology(e.ctx(), func(t *Topology) error { t.Shard(4).State = Removed; return nil })
	e.ok(err)
	if !slices.Equal(got.Members(), []int{0, 1, 2, 3}) || got.NextNumber() != 5 || got.Shard(0).Initial != slot.All() {
		t.Errorf("got %v", got)
	}
	for want, change := range map[string]func(*Topology){
		"cannot be reused":       func(t *Topology) { t.Shard(4).State = Active },
		"must stay listed":       func(t *Topology) { t.Shards = t.Shards[:4] },
		"cannot change":          func(t *Topology) { t.Shard(0).Initial.Remove(1) },
		"slots of another shard": func(t *Topology) { t.Shards = append(t.Shards, ShardEntry{9, Active, slot.All()}) },
	} {
		if _, err := c.UpdateTopology(e.ctx(), func(t *Topology) error { change(t); return nil }); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	_, err = c.UpdateTopology(e.ctx(), addingShard(5), clientv3.Compare(clientv3.CreateRevision(c.k.leader), ">", 0))
	e.isErr(err, ErrTopologyGuard)
}

func FuzzParseTopology(f *testing.F) {
	f.Add(`{"id":"a","shards":[{"number":0,"state":"active","initial":"0-16383"},{"number":2,"state":"removed"}]}`)
	f.Add(`{"shards":[]}`)
	f.Add(`null`)
	f.Fuzz(func(t *testing.T, text string) {
		topology, err := parseTopology(&mvccpb.KeyValue{Value: []byte(text)})
		if err != nil {
			return
		}
		if _, known := topology.InitialMap().Owner(slot.Count - 1); !known || topology.Shard(topology.NextNumber()) != nil {
			t.Errorf("accepted %s", text)
		}
	})
}

func TestAnnouncedPrimaryEndsWithItsTerm(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		s := e.init(Sealed{})
		var mu sync.Mutex
		var seen map[int]Primary
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.WatchPrimaries(ctx, func(all map[int]Primary) { mu.Lock(); seen = all; mu.Unlock() })
		want := func(p Primary) {
			t.Helper()
			time.Sleep(50 * time.Millisecond)
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if seen[7] != p {
				t.Fatalf("the primary is %v, want %v", seen[7], p)
			}
		}
		term := e.campaign(s, "a", wal.Position{})
		want(Primary{})
		e.ok(term.Announce(e.ctx()))
		want(Primary{"a", term.Epoch()})
		e.ok(term.Resign(e.ctx()))
		want(Primary{})
		if term.Announce(e.ctx()) == nil {
			t.Error("a term that is over was announced")
		}
		want(Primary{})
	})
}

func TestAnnouncedPrimaryMovesToANewLease(t *testing.T) {
	for _, announceFirst := range []bool{true, false} {
		e := newEnv(t)
		term := e.campaign(e.init(Sealed{}), "a", wal.Position{})
		if announceFirst {
			e.ok(term.Announce(e.ctx()))
		}
		k := manualKeeper(term)
		k.raftTerm = k.lease.raftTerm + 1
		k.replaceLease(e.ctx())
		e.ok(k.renew(e.ctx()))
		if !announceFirst {
			e.ok(term.Announce(e.ctx()))
		}
		resp, err := e.cli.Get(e.ctx(), term.s.k.primary)
		e.ok(err)
		if len(resp.Kvs) != 1 || resp.Kvs[0].Lease != int64(k.lease.id) || k.lease.id == term.lease.id {
			t.Errorf("announced first: %t; got %v, want lease %d", announceFirst, resp.Kvs, k.lease.id)
		}
	}
}
