package etcdfence_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/wal"
)

// threeEtcds is the cluster "shop" on the etcd clusters main, b and c.
type threeEtcds struct {
	*world.World
	*etcdfence.Cluster
	t    *testing.T
	ctx  context.Context
	main *clientv3.Client
	b, c *memetcd.Server
}

func withThreeEtcds(t *testing.T, test func(e *threeEtcds)) {
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		e := &threeEtcds{World: world.New(t, 1), t: t, ctx: ctx}
		e.main, e.b, e.c = e.Process("test", "shop").Etcd, e.AddEtcd("b"), e.AddEtcd("c")
		e.Cluster = etcdfence.OpenCluster(e.main, "shop", etcdfence.Options{})
		test(e)
	})
}

func (e *threeEtcds) ok(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

func (e *threeEtcds) shard(n int) *etcdfence.Shard {
	return etcdfence.Open(e.main, "shop", n, etcdfence.Options{})
}

// wantPlace expects a name, or an error that contains want.
func (e *threeEtcds) wantPlace(shard int, asked, want string) {
	e.t.Helper()
	if got, err := e.PlaceShard(e.ctx, shard, asked); got != want && (len(want) < 5 || !strings.Contains(fmt.Sprint(err), want)) {
		e.t.Fatalf("shard %d: got %q, %v; want %q", shard, got, err, want)
	}
}

func (e *threeEtcds) lead(shard int, etcd string) *etcdfence.Term {
	e.t.Helper()
	e.wantPlace(shard, etcd, etcd)
	s := e.shard(shard)
	e.ok(s.Initialize(e.ctx, etcdfence.Sealed{}))
	term, err := s.Campaign(e.ctx, etcdfence.Candidate{NodeID: "n", Address: "127.0.0.1:1"}, wal.Position{})
	e.ok(err)
	e.t.Cleanup(func() { term.Close() })
	e.ok(term.Append(e.ctx, term.Tail().Next(wal.KindEpochOpened, term.Epoch(), 1, nil)))
	return term
}

func (e *threeEtcds) keys(etcd, prefix string) int64 {
	e.t.Helper()
	cli, err := etcdset.Client(e.ctx, e.main, etcd)
	e.ok(err)
	resp, err := cli.Get(e.ctx, "/redoubt/shop/"+prefix, clientv3.WithPrefix())
	e.ok(err)
	return resp.Count
}

func appendTo(ctx context.Context, term *etcdfence.Term) error {
	return term.Append(ctx, term.Tail().Next(wal.KindEffects, term.Epoch(), 1, []byte("x")))
}

func TestShardsThatStartTogetherAreSpreadEvenly(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		for _, other := range []string{"shop-2", "shop.3"} {
			e.ok(etcdfence.Open(e.main, other, 0, etcdfence.Options{}).Initialize(e.ctx, etcdfence.Sealed{}))
		}
		_, err := e.CreateTopology(e.ctx, 10)
		e.ok(err)
		var got [20]string // by node, two for each shard
		var wg sync.WaitGroup
		for i := range got {
			wg.Go(func() { got[i], _ = e.PlaceShard(e.ctx, i/2, "") })
		}
		wg.Wait()
		for i, name := range got {
			e.wantPlace(i/2, "", name)
		}
		if u, err := etcdfence.EtcdUsage(e.ctx, e.main); len(u["main"]) != 4 || len(u["b"]) != 4 || len(u["c"]) != 4 {
			t.Errorf("the usage is %v, %v", u, err)
		}
	})
}

func TestPlacementAvoidsDrainingAndUnavailableEtcds(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		e.wantPlace(0, "b", "it lives in main")
		e.wantPlace(1, "d", "main, b, c")
		e.ok(etcdset.SetDraining(e.ctx, e.main, "b", true))
		e.wantPlace(1, "b", "b is draining")
		e.wantPlace(1, "", "c")
		e.wantPlace(1, "main", "it lives in c")
		e.c.Stop()
		e.wantPlace(2, "", "main")
		e.wantPlace(3, "", "main")
		e.ok(etcdset.SetDraining(e.ctx, e.main, "main", true))
		e.wantPlace(4, "", "every etcd cluster")
		_, err := e.CreateTopology(e.ctx, 3)
		e.ok(err)
		if got, err := e.DrainingShards(e.ctx); fmt.Sprint(got) != "[0 2]" {
			t.Errorf("the draining shards are %v, %v", got, err)
		}
	})
}

// The values are as commit cc99e2a stores them.
func TestStoredPlacement(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		for key, value := range map[string]string{
			"/redoubt-etcds/old":           `{"endpoints":["http://c:2379"],"draining":true}`,
			"/redoubt/shop/placement/0012": "old",
		} {
			_, err := e.main.Put(e.ctx, key, value)
			e.ok(err)
		}
		e.wantPlace(13, "old", "old is draining")
		if e.ok(e.shard(12).Initialize(e.ctx, etcdfence.Sealed{})); e.keys("c", "shards/0012/") != 1 {
			t.Error("the shard is not in the etcd that its placement names")
		}
	})
}

func TestShardStaysWithItsLog(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		e.ok(e.shard(1).Initialize(e.ctx, etcdfence.Sealed{})) // as an earlier version does
		backup := e.Etcd.Backup()
		e.wantPlace(1, "", "main")
		e.lead(2, "c")
		if e.keys("main", "shards/0002/") != 0 || e.keys("c", "shards/0002/log/") != 1 {
			t.Error("the log is not in c alone")
		}
		e.Etcd.Restore(backup)
		e.Etcd.Start()
		e.c.Stop()
		e.wantPlace(2, "", "b")
		e.c.Start()
		e.wantPlace(2, "", "c")
	})
}

func TestWatchFollowsAShardThatIsPlacedLater(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		var led atomic.Bool
		go e.shard(1).WatchLeader(e.ctx, func(l *etcdfence.Leader) { led.Store(l != nil) })
		time.Sleep(time.Second)
		term := e.lead(1, "b")
		if time.Sleep(11 * time.Second); !led.Load() {
			t.Error("the primary was not reported")
		}
		e.ok(term.Resign(e.ctx))
		if time.Sleep(100 * time.Millisecond); led.Load() {
			t.Error("the end of its term was not reported")
		}
	})
}

func TestNodesOfAnUnavailableEtcdAreLeftOutExceptForTheirOwnShard(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		for shard, etcd := range []string{"main", "b", "c"} {
			e.wantPlace(shard, etcd, etcd)
			info := etcdfence.NodeInfo{ID: fmt.Sprint("n", shard), Shard: shard, Cluster: etcdfence.NodeCluster{Address: "127.0.0.1:1"}}
			if shard > 0 {
				info.Cluster.Etcd = etcd
			}
			r, err := e.shard(shard).Register(e.ctx, info)
			e.ok(err)
			defer r.Close()
		}
		if err := e.CheckNodeID(e.ctx, "n2", 1); !errors.Is(err, etcdfence.ErrIDInUse) {
			t.Errorf("an ID that is used in another etcd: %v", err)
		}
		nodes, err := e.Nodes(e.ctx)
		e.ok(err)
		if err := etcdfence.CheckJoin(nil, []int{1}, nodes); !strings.Contains(fmt.Sprint(err), "supports only one etcd") {
			t.Errorf("a join alongside an older node: %v", err)
		}

		e.b.Stop()
		var seen [2]atomic.Int64
		for shard := range seen {
			go e.shard(shard).WatchPeers(e.ctx, func(all []etcdfence.NodeInfo) { seen[shard].Store(int64(len(all))) })
		}
		soon, cancel := context.WithTimeout(e.ctx, 10*time.Second) // expires, because one etcd is down
		defer cancel()
		if nodes, err := e.Nodes(soon); len(nodes) != 2 {
			t.Errorf("the cluster's nodes are %v, %v", nodes, err)
		}
		if nodes, err := e.shard(1).Nodes(soon); !strings.Contains(fmt.Sprint(err), "etcd cluster b") {
			t.Errorf("the shard's nodes are %v, %v", nodes, err)
		}
		later, cancel := context.WithTimeout(e.ctx, 10*time.Second) // expires too
		defer cancel()
		if nodes, err := e.AllNodes(later); err == nil {
			t.Errorf("all nodes are %v", nodes)
		}
		during := fmt.Sprint(seen[0].Load(), seen[1].Load())
		e.b.Start()
		time.Sleep(10 * time.Second)
		if after := fmt.Sprint(seen[0].Load(), seen[1].Load()); during != "2 0" || after != "3 3" {
			t.Errorf("the watches had %s nodes during the outage, and %s after it", during, after)
		}
	})
}

// One writer appends to the three shards in turn, much faster than the reader of the cut gets its answers.
func TestCutAcrossEtcdsIsOneInstant(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		_, err := e.CreateTopology(e.ctx, 3)
		e.ok(err)
		terms := []*etcdfence.Term{e.lead(0, "main"), e.lead(1, "b"), e.lead(2, "c")}
		var acked, longest atomic.Int64
		go func() {
			for began := time.Now(); appendTo(e.ctx, terms[acked.Load()%3]) == nil; began = time.Now() {
				acked.Add(1)
				longest.Store(max(longest.Load(), int64(time.Since(began))))
			}
		}()
		process := e.Process("reader", "shop")
		reader := etcdfence.OpenCluster(process.Etcd, "shop", etcdfence.Options{})
		check := func(delay time.Duration) {
			defer e.Fabric.Add(fabric.Rule{From: "reader", Delay: delay})()
			time.Sleep(10 * time.Millisecond)
			before := uint64(acked.Load())
			cut, err := reader.Cut(e.ctx)
			e.ok(err)
			if a, b, c := cut.Tails[0], cut.Tails[1], cut.Tails[2]; a < b || b < c || a > c+1 || a+b+c-3 < before {
				e.t.Fatalf("the cut is %v after %d appends", cut.Tails, before)
			}
		}
		for i := range 30 {
			check(time.Duration(i) * 100 * time.Microsecond)
		}
		if d := time.Duration(longest.Load()); d > 50*time.Millisecond {
			t.Errorf("an append has waited for %v", d)
		}
		check(100 * time.Millisecond) // the first pause expires before the reads are done

		e.Fabric.Add(fabric.Rule{From: "reader", Delay: 20 * time.Millisecond})
		go reader.Cut(e.ctx)
		for e.keys("b", "pauses/") == 0 {
			time.Sleep(time.Millisecond)
		}
		process.Kill()
		before := acked.Load()
		if time.Sleep(400 * time.Millisecond); acked.Load() < before+10 {
			t.Error("the pause of a dead reader has not expired")
		}
	})
}

func TestDelayedDeletionSparesALaterCluster(t *testing.T) {
	withThreeEtcds(t, func(e *threeEtcds) {
		e.ok(e.lead(1, "b").Resign(e.ctx))
		deposed := etcdfence.OpenCluster(e.Process("deposed", "shop").Etcd, "shop", etcdfence.Options{})
		e.Fabric.Add(fabric.Rule{From: "deposed", To: "b", Delay: 400 * time.Millisecond})
		late := make(chan error)
		go func() { late <- deposed.DeleteRemote(e.ctx, clientv3.Compare(clientv3.Version("successor"), "=", 0)) }()
		time.Sleep(500 * time.Millisecond) // it has checked its guard
		_, err := e.main.Put(e.ctx, "successor", "")
		e.ok(errors.Join(err, e.DeleteRemote(e.ctx)))
		if n := e.keys("b", ""); n != 0 {
			t.Errorf("%d keys are left", n)
		}
		e.lead(1, "b")
		if err := <-late; !errors.Is(err, etcdfence.ErrGuard) || e.keys("b", "shards/0001/log/") != 1 {
			t.Errorf("the late deletion has returned %v", err)
		}
	})
}
