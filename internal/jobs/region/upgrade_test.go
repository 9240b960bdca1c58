package region

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/jobs/admin"
	"github.com/redoubtdb/redoubt/internal/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/internal/test/bubble"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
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

// startHeld starts a shard like one that was recovered before it had sealed an entry, so it is not new.
func (s *site) startHeld(shard int) {
	s.t.Helper()
	s.must(s.cfg.Cluster.Shard(shard).Fence.Initialize(s.ctx, etcdfence.Sealed{EpochBase: 100}))
	s.startNode(shard)
	s.awaitWaiting(shard, "or until")
	s.awaitLevel(shard, level.Automatic)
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

func (s *site) awaitUpgrade(shard int, what string, holds func(etcdfence.NodeUpgrade) bool) {
	s.t.Helper()
	s.eventually(what, func() error {
		nodes, err := s.cfg.Cluster.Fence.Nodes(s.ctx)
		for _, n := range nodes {
			if n.Shard == shard && holds(n.Upgrade) {
				return nil
			}
		}
		return fmt.Errorf("got %+v, %v", nodes, err)
	})
}

func (s *site) awaitWaiting(shard int, text string) {
	s.t.Helper()
	s.awaitUpgrade(shard, text, func(u etcdfence.NodeUpgrade) bool { return u.Finalized == 0 && strings.Contains(u.Waiting, text) })
}

func (s *site) awaitFinalized() {
	s.t.Helper()
	s.awaitUpgrade(0, "the finalization", func(u etcdfence.NodeUpgrade) bool { return u.Finalized == level.Newest })
}

func (s *site) finalizeAfter(delay time.Duration) {
	s.t.Helper()
	_, err := admin.FinalizeUpgrade(s.ctx, s.admin.Etcd, clusterName, s.cfg.Cluster.Fence, delay)
	s.must(err)
}

func (s *site) startStandby() {
	s.t.Helper()
	s.other.startDaemon()
	s.do(s.CreateStandby)
	s.startNode(0)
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

func TestLevelWaitsForBothRegions(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.startHeld(0)
		a.set("first")
		b.startStandby()
		b.awaitWaiting(0, "or until")

		a.finalizeAfter(0)
		time.Sleep(3 * levelPoll) // of virtual time
		a.awaitWaiting(0, "in the other")
		a.awaitLevel(0, level.Automatic)
		b.awaitWaiting(0, "or until")

		b.finalizeAfter(time.Second)
		a.awaitLevel(0, level.Newest)
		b.awaitFinalized()
		a.leads("finalized")
	})
}

func TestAgreementSurvivesARecoveryAndEndsWithThePair(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.startHeld(0)
		a.set("first")
		b.startStandby()
		a.finalizeAfter(0)
		time.Sleep(2 * levelPoll) // of virtual time
		a.recoverFromLoss()
		a.startDaemon()
		a.awaitWaiting(0, "in the other")
		a.do(a.Detach)
		a.awaitFinalized()
	})
}

func TestRecoveredRegionWithoutItsMirrorWaitsForTheOther(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.startHeld(0)
		a.set("first")
		b.startStandby()
		a.recoverFromLoss()
		a.awaitWaiting(0, "or until")
		a.finalizeAfter(0)
		a.awaitWaiting(0, "in the other")
		a.awaitLevel(0, level.Automatic)
	})
}

func TestStandbyOfANewClusterIsFinalized(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.standalone, b.standalone = true, true // which logs nothing at the new level
		a.startNode(0)
		a.awaitLevel(0, level.Newest)
		b.startStandby()
		b.awaitFinalized()
	})
}

func TestRecoveryKeepsTheHold(t *testing.T) {
	for _, finalized := range []bool{false, true} {
		t.Run(fmt.Sprint("finalized=", finalized), func(t *testing.T) {
			inSites(t, func(a, _ *site) {
				a.stopDaemon = func() {}
				if a.startHeld(0); finalized {
					a.finalizeAfter(0)
					a.awaitLevel(0, level.Newest)
				}
				a.set("first")
				if a.recoverFromLoss(); finalized {
					a.awaitFinalized()
					a.awaitLevel(0, level.Newest)
				} else {
					a.awaitWaiting(0, "or until")
					a.awaitLevel(0, level.Automatic)
				}
			})
		})
	}
}

func TestNewShardIsHeldOnlyInAnOldCluster(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.standalone, b.standalone = true, true
		a.startNode(3)
		a.awaitLevel(3, level.Newest)

		b.startHeld(3)
		b.startNode(0)
		b.awaitWaiting(0, "or until")
		b.awaitLevel(0, level.Automatic)
	})
}
