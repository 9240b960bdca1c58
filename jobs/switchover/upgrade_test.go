package switchover

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// inSites runs a test on two empty regions.
func inSites(t *testing.T, test func(a, b *site)) {
	testenv.Extended(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		a, b := newSite(t, "a"), newSite(t, "b")
		a.connect(b)
		b.connect(a)
		test(a, b)
	})
}

func (s *site) awaitLevel(shard, want int) {
	s.t.Helper()
	s.eventually(fmt.Sprint("level ", want), func() error {
		if got, err := s.cfg.Cluster.Shard(shard).Fence.Level(s.ctx); got != want {
			return fmt.Errorf("got %d, %v", got, err)
		}
		return nil
	})
}

func (s *site) startStandby() {
	s.t.Helper()
	s.createStandby()
	s.startNode(0)
}

func (s *site) createStandby() {
	s.t.Helper()
	s.other.startDaemon()
	s.do(s.CreateStandby)
	s.startDaemon()
	// A finalization before this counts as one before the pairing.
	s.eventually("the primary region knows of the pair", func() error {
		if r, _, err := pairstore.Published(s.ctx, s.other.admin.Etcd, clusterName); r == nil {
			return fmt.Errorf("no record (%v)", err)
		}
		return nil
	})
}

func (s *site) recoverFromLoss() {
	s.t.Helper()
	time.Sleep(3 * time.Second) // of virtual time, in which the log is sealed
	s.loseEtcd()
	s.must(s.recover())
	s.startNode(0)
}

// The hold of a running cluster shows only in a build that has a level to wait for.
func TestHoldOfTheNextLevel(t *testing.T) {
	testenv.Exhaustive(t)
	const tests = "^Test(LevelWaitsForBothRegions|AgreementSurvives|RecoveredRegionWithoutItsMirror|StandbyOfANewCluster|RecoveryKeepsTheHold|NewShardIsHeld)"
	out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-tags", "nextlevel", "-run", tests, ".").CombinedOutput()
	if err != nil || strings.Contains(string(out), "no tests to run") {
		t.Errorf("%v\n%s", err, out)
	}
}

// createHeld creates a shard without nodes, as the previous release leaves it before its upgrade is finalized.
func (s *site) createHeld(shard int) {
	s.t.Helper()
	fence := s.cfg.Cluster.Shard(shard).Fence
	s.must(fence.BeginLevel(s.ctx, level.Automatic))
	s.must(fence.Initialize(s.ctx, etcdfence.Sealed{EpochBase: 100}))
	_, err := ownership.Shard{Etcd: fence, Objects: s3segments.NewShard(s.cfg.Cluster.Store, shard), By: "test"}.Claim(s.ctx)
	s.must(err)
}

// register stands for a node of another release.
func (s *site) register(n etcdfence.NodeInfo) (leave func()) {
	s.t.Helper()
	n.ID = "other"
	r, err := s.cfg.Cluster.Shard(n.Shard).Fence.Register(s.ctx, n)
	s.must(err)
	return func() { s.must(r.Close()) }
}

// refusesNode requires that a node exits at its start, and leaves the shard as it was.
func (s *site) refusesNode(shard int, why string) {
	s.t.Helper()
	fence := s.cfg.Cluster.Shard(shard).Fence
	was, err := fence.Level(s.ctx)
	s.must(err)
	p := s.world.Process("refused", clusterName)
	n, err := node.New(node.Config{
		Cluster: clusterName, NodeID: "refused", Shard: shard, Listen: "127.0.0.1:7100", Network: p.Network, Etcd: p.Etcd, Store: p.Store, Logger: s.log,
	})
	s.must(err)
	ctx, cancel := context.WithTimeout(s.ctx, testenv.Patience)
	defer cancel()
	if err := errors.Join(n.Run(ctx), n.Close()); !strings.Contains(fmt.Sprint(err), why) {
		s.t.Fatalf("the node has exited with %v, want %q", err, why)
	}
	st, err := fence.State(s.ctx)
	s.must(err)
	if at, err := fence.Level(s.ctx); at != was || st.Tail > 0 {
		s.t.Fatalf("the shard is at level %d and entry %d: %v", at, st.Tail, err)
	}
}

func (s *site) changeHold(change func(level.Hold) level.Hold) level.Hold {
	s.t.Helper()
	h, err := s.cfg.Cluster.Fence.UpdateHold(s.ctx, change)
	s.must(err)
	return h
}

func (s *site) hold() level.Hold { return s.changeHold(func(h level.Hold) level.Hold { return h }) }

func TestNodeJoinsNoRunningClusterBelowItsLevel(t *testing.T) {
	inSites(t, func(a, _ *site) {
		a.standalone = true
		a.createHeld(0)
		leave := a.register(etcdfence.NodeInfo{Role: "primary", Reads: level.Oldest})
		defer leave()
		const step = "880de4ed, run `redoubt upgrade finalize --cluster " + clusterName + "`, in both regions"
		a.refusesNode(0, step)
		a.refusesNode(1, step) // a new shard would finalize the whole cluster
		if h := a.hold(); h != (level.Hold{}) {
			a.t.Fatalf("the hold is %+v", h)
		}

		a.changeHold(func(h level.Hold) level.Hold { return h.Finalize(level.Oldest) })
		a.startNode(0)
		a.awaitLevel(0, level.Oldest)
	})
}

func TestStoppedShardRisesOnceOlderNodesHaveLeft(t *testing.T) {
	for _, hold := range []level.Hold{{}, {Finalized: level.Oldest}} {
		t.Run(fmt.Sprint("finalized=", hold.Finalized), func(t *testing.T) {
			inSites(t, func(a, _ *site) {
				a.standalone = true
				a.createHeld(0)
				a.changeHold(func(level.Hold) level.Hold { return hold })
				leave := a.register(etcdfence.NodeInfo{Role: "loading", Reads: level.Automatic})
				a.refusesNode(0, "node other reads only up to level 11")
				if h := a.hold(); h != hold {
					a.t.Fatalf("the hold is %+v", h)
				}

				a.startNode(0)
				time.Sleep(etcdfence.DefaultNodeTTL) // of virtual time, as after a crash
				leave()
				a.set("first")
				a.awaitLevel(0, level.Oldest)
			})
		})
	}
}

// heldPair pairs two regions that have no nodes, and have not finalized level.Oldest.
func heldPair(a, b *site) {
	a.standalone, b.standalone = true, true
	a.createHeld(0)
	b.createStandby()
}

func TestStoppedPairRisesOnceBothRegionsAgree(t *testing.T) {
	inSites(t, func(a, b *site) {
		heldPair(a, b)
		a.refusesNode(0, "the other region has not agreed")
		b.awaitLevel(0, level.Automatic)

		b.startNode(0)
		a.startNode(0)
		a.leads("first")
		a.awaitLevel(0, level.Oldest)
		b.awaitLevel(0, level.Oldest)
	})
}

func TestStandbyDoesNotRiseAlone(t *testing.T) {
	inSites(t, func(a, b *site) {
		heldPair(a, b)
		b.refusesNode(0, "redoubt standby detach")
		b.do(b.Detach)
		b.startNode(0)
		b.awaitLevel(0, level.Oldest)
	})
}

// A recovery loses the hold, and must not need the other region to find the level again.
func TestIdleClusterRecoversWithoutTheOtherRegion(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.standalone, b.standalone = true, true // so nothing but the epoch's first entry is logged
		a.startNode(0)
		a.awaitLevel(0, level.Oldest)
		b.startStandby()
		b.stop()
		a.recoverFromLoss()
		a.set("first")
	})
}

// The previous release promotes a new etcd without a hold.
func TestLogProvesItsLevel(t *testing.T) {
	inPair(t, func(_ *testing.T, a, b *site) {
		a.stop()
		b.loseEtcd()
		b.do(b.Promote)
		b.changeHold(func(level.Hold) level.Hold { return level.Hold{} })
		b.startNode(0)
		b.set("promoted")
	})
}

// An idle log of the previous release does not show its level, so only the catalog does.
func TestPromotionFinalizesTheCatalogsLevel(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.stop()
		b.loseEtcd()
		b.do(b.Promote)
		if h := b.hold(); h.Finalized != level.Newest {
			t.Errorf("the hold is %+v", h)
		}
	})
}
