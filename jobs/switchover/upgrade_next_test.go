//go:build nextlevel

// These tests need a level above level.Oldest. TestHoldOfTheNextLevel runs them.

package switchover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/wal/level"
)

// startHeld starts a shard like one that was recovered before it had sealed an entry, so it is not new.
func (s *site) startHeld(shard int) {
	s.t.Helper()
	s.must(s.cfg.Cluster.Shard(shard).Fence.Initialize(s.ctx, etcdfence.Sealed{EpochBase: 100}))
	s.startNode(shard)
	s.awaitWaiting(shard, "or until")
	s.awaitLevel(shard, level.Oldest)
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
	s.awaitUpgrade(shard, text, func(u etcdfence.NodeUpgrade) bool {
		return u.Finalized < level.Newest && strings.Contains(u.Waiting, text)
	})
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

func TestLevelWaitsForBothRegions(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.startHeld(0)
		a.set("first")
		b.startStandby()
		b.awaitWaiting(0, "or until")

		a.finalizeAfter(0)
		time.Sleep(3 * levelPoll) // of virtual time
		a.awaitWaiting(0, "in the other")
		a.awaitLevel(0, level.Oldest)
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
		a.awaitLevel(0, level.Oldest)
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
					a.awaitLevel(0, level.Oldest)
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
		b.awaitLevel(0, level.Oldest)
	})
}
