package node

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// keepCorrupting gives a replica a wrong value after each load, and returns how often it has loaded.
func (s *faultyShard) keepCorrupting(bad *Node, period time.Duration) (reloads int) {
	s.setUnlogged(bad, "unlogged", "x")
	s.must(bad.shard.RequestVerification(s.t.Context()))
	for began, data := time.Now(), bad.engine.DataID.Load(); time.Since(began) < period; time.Sleep(time.Millisecond) { // of virtual time
		if bad.Role() == RoleReplica && bad.engine.DataID.Load() != data {
			s.setUnlogged(bad, "unlogged", "x")
			s.must(bad.shard.RequestVerification(s.t.Context()))
			reloads, data = reloads+1, bad.engine.DataID.Load()
		}
	}
	return reloads
}

func TestRecurringDifferenceBacksOffAndLeadsLast(t *testing.T) {
	withFaultyShard(t, func(t *testing.T, s *faultyShard) {
		primary, bad, other := s.nodes[0], s.nodes[1], s.nodes[2]
		reloads := s.keepCorrupting(bad, 20*time.Second)
		if r := bad.registration().Repair; reloads != 1 || r.Recurrences != 1 || !r.ReloadAt.After(time.Now()) || bad.Role() != RoleLoading {
			t.Fatalf("%d reloads; %v with %+v", reloads, bad.Role(), r)
		}
		s.expect("EXISTS unlogged", ":0")
		for range 6 {
			time.Sleep(2 * standBackFor) // of virtual time
			s.must(nil, primary.shard.RequestHandover(t.Context(), etcdfence.Handover{}))
			awaitTrue(t, "a successor", func() bool { return other.Role() == RolePrimary || bad.Role() == RolePrimary })
			if primary, other = other, primary; bad.termsWon.Load() > 0 {
				t.Fatal("it leads although another replica could")
			}
		}
		s.handOver(primary, bad) // an operator may still choose it
	})
}

func TestDelayedReloadEndsWhenNoOtherNodeIsLeft(t *testing.T) {
	simulate(t, func(t *testing.T, sim simulated) {
		primary, stop := beginNode(t, sim.config("n1"))
		waitRole(t, primary, RolePrimary)
		bad := runNode(t, sim.config("n2"))
		awaitTrue(t, "the replica to register", func() bool { return canTakeOver(primary.replicas(), "n2") })
		(&faultyShard{simulated: sim}).keepCorrupting(bad, 10*time.Second)
		planned := bad.repair.Describe().ReloadAt
		stop()
		if waitRole(t, bad, RolePrimary); !time.Now().Before(planned) {
			t.Errorf("the shard had no primary until %v", planned)
		}
	})
}

func TestAgreeingNodesDoNotOverruleTheLog(t *testing.T) {
	for keep, want := range map[etcdfence.RepairAction]string{etcdfence.KeepLog: "value-0", etcdfence.KeepPrimary: "same bug"} {
		t.Run(string(keep), func(t *testing.T) {
			withFaultyShard(t, func(t *testing.T, s *faultyShard) {
				for _, n := range s.nodes {
					s.setUnlogged(n, "key", "same bug")
				}
				s.must(s.nodes[0].shard.RequestVerification(t.Context()))
				time.Sleep(20 * time.Second) // of virtual time
				if r, err := s.nodes[0].shard.Repair(t.Context()); err != nil || r.Request.ID != "" || !s.nodes[0].verifier.Record().Last.NeedsOperator() {
					t.Fatalf("without a request: %+v, %v", r, err)
				}
				s.repair(keep, true)
				s.expectHealthy()
				s.expect("GET key", want)
			})
		})
	}
}

func TestAgreeingNodesDoNotOverruleTheLogAfterAVerifiedSnapshot(t *testing.T) {
	withVerifiedShard(t, 1, nil, func(s *verifiedShard) {
		flipValueBits(s.primary, "hash")
		flipValueBits(s.replicas[0], "hash")
		s.expect(verdict.Undecided, "n1 n2", "hash")
		_, err := s.repo().Create(s.t.Context(), snapshot.CreateOptions{Name: "later", Shards: []snapshot.Source{s.source()}})
		s.must(err)
		s.expect(verdict.Undecided, "n1 n2", "hash") // and it stays so
	})
}
