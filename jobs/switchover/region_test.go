package switchover

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

func TestSwitchoverFromEitherRegion(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.startDaemon() // a second one in each region
		b.startDaemon()
		for i, to := range []*site{b, a, b} {
			key := fmt.Sprint("before", i)
			to.other.set(key)
			began := time.Now()
			a.expect(nil, a.Switchover, Options{Generation: uint64(i + 1)})
			t.Log("the switchover took", time.Since(began))
			a.must(errors.Join(to.command("get", key), to.command("set", "k", "v")))
			to.other.refusesWrites()
		}
		a.expect(ErrStale, a.Switchover, Options{Generation: 3})
		a.expect(ErrStale, a.Promote, Options{Generation: 3})
		a.expect(ErrStale, a.Detach, Options{Generation: 3})
		a.expect(ErrRefused, a.Cancel, Options{})
		b.expect(ErrRefused, b.Promote, Options{})
		b.leads("last")
	})
}

func TestWritesContinueWhileTheStandbyIsNotReady(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		b.nodes[0]()
		before, err := a.cfg.Cluster.Shard(0).Fence.State(a.ctx)
		a.must(err)
		a.expect(ErrCancelled, a.Switchover, Options{Timeout: 10 * time.Second})
		a.stopDaemon()
		a.expect(ErrCancelled, a.Switchover, Options{Timeout: time.Second})
		a.must(a.command("set", "k", "v"))
		if after, err := a.cfg.Cluster.Shard(0).Fence.State(a.ctx); err != nil || after.Leader.Epoch != before.Leader.Epoch {
			t.Errorf("the primary's term has ended: %+v, %v", after, err)
		}
	})
}

func TestCancelNeedsNeitherDaemonNorStandby(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.endLog()
		heal := a.partition()
		a.do(a.Cancel)
		a.set("cancelled")
		heal()
		a.startDaemon()
		a.leads("healed")
		a.do(a.Switchover)
		b.leads("switched")
	})
}

func TestStandbyIsLostAfterTheDecision(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.endLog()
		b.stopDaemon()
		a.startDaemon()
		a.awaitPhase(pairing.Released)
		a.expect(ErrRefused, a.Cancel, Options{})
		a.do(a.Promote)
		a.set("promoted")
		b.startDaemon()
		a.leads("rejoined")
	})
}

func TestBothRegionsArePromoted(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.endLog()
		b.stopDaemon()
		a.startDaemon()
		a.awaitPhase(pairing.Released)
		heal := a.partition()
		b.do(b.Promote)
		b.set("lost")
		a.do(a.Promote)
		heal()
		b.startDaemon()
		a.leads("rejoined")
		if err := b.get("lost"); !errors.Is(err, redis.Nil) {
			t.Errorf("a write of the overridden promotion: %v", err)
		}
	})
}

func TestDeposedRegionStopsWithoutItsBucket(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		heal := a.partition()
		a.set("lost")
		b.stop()
		b.do(b.Promote)
		restore := a.world.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Hold})
		heal()
		a.awaitFence()
		a.refusesWrites()
		restore()
		b.startNode(0)
		b.startDaemon()
		b.leads("rejoined")
		b.do(b.Switchover)
		a.leads("back")
		if err := a.get("lost"); !errors.Is(err, redis.Nil) {
			t.Errorf("a write after the promotion point: %v", err)
		}
	})
}

func (s *site) awaitFence() {
	s.t.Helper()
	s.eventually("the fence", func() error {
		if st, err := s.cfg.Cluster.Shard(0).Fence.State(s.ctx); st.Sealed.Mode.Phase != etcdfence.Fenced {
			return fmt.Errorf("got %+v, %v", st, err)
		}
		return nil
	})
}

func TestDeposedRegionStopsWithoutOneOfItsEtcds(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		second := a.world.AddEtcd("second")
		_, err := a.cfg.Cluster.Fence.PlaceShard(a.ctx, 1, "second")
		a.must(err)
		a.startNode(1)
		b.startNode(1)
		a.reshard(2)
		a.leadsAllShards(1)
		second.Stop()
		b.do(b.Promote)
		a.awaitFence()
		second.Start()
		b.leadsAllShards(2)
	})
}

func TestDetachedStandbyDeposesNoPrimary(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.leads("production")
		heal := a.partition()
		b.do(b.Detach)
		if s := b.do(b.Promote); s.Phase != pairing.Detached {
			t.Errorf("the promoted region is %s", s.Phase)
		}
		b.set("drill")
		b.must(b.command("FLUSHALL"))
		heal()

		a.awaitPhase(pairing.Detached)
		a.set("later")
		a.awaitKey("production")
		b.set("independent")
	})
}

func TestDetach(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		b.do(b.Detach)
		a.awaitPhase(pairing.Detached)
		a.expect(ErrRefused, a.Switchover, Options{})
		a.expect(ErrRefused, a.CreateStandby, Options{})
		b.refusesWrites()

		b.do(b.CreateStandby)
		a.leads("paired again")

		a.do(a.Detach)
		b.awaitPhase(pairing.Left)
		b.do(b.Promote)
		b.awaitPhase(pairing.Detached)
		a.set("independent")
		b.set("independent")
	})
}

func TestEtcdOfOneRegionWithTheOthersBucket(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		for _, s := range []*site{a, b} {
			mixed := Open(Config{Cluster: clusterlog.Open(s.admin.Etcd, s.cfg.Other, nil, clusterName, nil), Other: s.admin.Store})
			for _, r := range []request{mixed.CreateStandby, mixed.Switchover, mixed.Promote, mixed.Detach} {
				s.expect(ErrRefused, r, Options{})
			}
		}
		a.leads("unchanged")
	})
}

func TestFastPollingEnds(t *testing.T) {
	d := &daemon{peerLooker: newLoop(nil, "")}
	stalled := &observation{View: pairing.View{Own: &pairing.Record{Number: 2, Phase: pairing.Released}}}
	if d.pace(stalled); time.Duration(d.peerPause.Load()) != busyPoll {
		t.Error("a change of roles is not polled faster")
	}
	d.changed = d.changed.Add(-busyFor)
	if d.pace(stalled); time.Duration(d.peerPause.Load()) != peerPoll {
		t.Error("a stalled change of roles is still polled faster")
	}
}
