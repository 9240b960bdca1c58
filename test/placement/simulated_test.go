package placement

import (
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

const (
	zoneLatency = 2 * time.Millisecond
	// measured is long enough for the nodes to publish their distances.
	measured = 20 * time.Second
	// moved is long enough for a move that is due.
	moved = locality.Settle + 5*time.Second
)

// zones is a shard whose primary, at first, is far from etcd, as is one replica.
type zones struct {
	*sim.Shard
	t                *testing.T
	first, near, far *sim.Node
}

func inZones(t *testing.T, test func(z *zones)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		// A node remembers its shortest round trip, so all start far away.
		approach := map[*sim.Node]func(){}
		z := &zones{t: t, Shard: sim.Start(t, sim.Options{Prepare: func(s *sim.Shard) {
			for _, n := range s.Nodes {
				approach[n] = delay(s, n, zoneLatency)
			}
		}})}
		z.first, _ = z.primary()
		replicas := slices.DeleteFunc(slices.Clone(z.Nodes), func(n *sim.Node) bool { return n == z.first })
		z.near, z.far = replicas[0], replicas[1]
		approach[z.near]()
		time.Sleep(measured)
		test(z)
	})
}

// delay slows both directions between a node and etcd.
func delay(s *sim.Shard, n *sim.Node, by time.Duration) (remove func()) {
	return s.Fabric.Add(fabric.Rule{From: n.ID, To: memetcd.Host, Delay: by}, fabric.Rule{From: memetcd.Host, To: n.ID, Delay: by})
}

func (z *zones) ok(err error) {
	z.t.Helper()
	if err != nil {
		z.t.Fatal(err)
	}
}

func (z *zones) primary() (*sim.Node, int64) {
	z.t.Helper()
	n, epoch, err := z.AwaitPrimary(z.t.Context(), 0)
	z.ok(err)
	return n, epoch
}

func (z *zones) follow() {
	z.t.Helper()
	for _, n := range z.Nodes {
		_, err := n.Do(z.t.Context(), "CONFIG", "SET", "follow-etcd-leader", "yes")
		z.ok(err)
	}
}

func (z *zones) failover(to string) {
	z.t.Helper()
	_, err := admin.Open(clusterlog.Open(z.Admin.Etcd, nil, nil, sim.Cluster, nil)).Shard(0).Failover(z.t.Context(), to)
	z.ok(err)
}

// expect waits, and then checks which node is the primary and the reason that status gives.
func (z *zones) expect(wait time.Duration, want *sim.Node, reason locality.Reason) {
	z.t.Helper()
	time.Sleep(wait)
	got, _ := z.primary()
	nodes, err := z.Fence.Nodes(z.t.Context())
	z.ok(err)
	if p := admin.PlacementOf(got.ID, nodes); got != want || p == nil || p.Reason != reason {
		z.t.Fatalf("the primary is %s, %+v; want %s, %s", got.ID, p, want.ID, reason)
	}
}

func TestPrimaryMovesOnlyWithTheSetting(t *testing.T) {
	inZones(t, func(z *zones) {
		_, err := z.first.Do(z.t.Context(), "SET", "k", "v")
		z.ok(err)
		z.expect(moved, z.first, locality.Disabled)
		z.follow()
		z.expect(locality.Settle-time.Second, z.first, locality.Settling)
		z.expect(5*time.Second, z.near, locality.Nearest)
		if got, err := z.near.Do(z.t.Context(), "GET", "k"); got != "v" {
			z.t.Errorf("GET: %v, %v", got, err)
		}
	})
}

// A restore or an import slows every round trip of the primary's server.
func TestBusyPrimaryStays(t *testing.T) {
	inZones(t, func(z *zones) {
		z.follow()
		z.expect(moved, z.near, locality.Nearest)
		delay(z.Shard, z.near, 3*zoneLatency)
		z.expect(3*time.Minute, z.near, locality.Nearest)
	})
}

func TestProbesDoNotRewriteRegistrations(t *testing.T) {
	inZones(t, func(z *zones) {
		far := func() etcdfence.NodeInfo {
			nodes, err := z.Fence.Nodes(z.t.Context())
			z.ok(err)
			return nodes[slices.Index(z.Nodes, z.far)]
		}
		before := far()
		time.Sleep(measured)
		if after := far(); before.Placement.RTT < 2*zoneLatency || after != before {
			z.t.Errorf("before %+v, after %+v", before, after)
		}
	})
}

func TestNamedPrimaryStays(t *testing.T) {
	inZones(t, func(z *zones) {
		z.follow()
		z.failover(z.first.ID) // which is the primary
		z.expect(moved, z.first, locality.Pinned)
		z.failover(z.far.ID)
		z.expect(moved, z.far, locality.Pinned)
		z.failover("")
		z.expect(moved, z.near, locality.Nearest)
	})
}

func TestPrimaryReturnsToDrainedNodeAfterRestart(t *testing.T) {
	inZones(t, func(z *zones) {
		z.follow()
		z.expect(moved, z.near, locality.Nearest)
		z.ok(z.Fence.RequestHandover(z.t.Context(), etcdfence.Handover{To: z.far.ID, Cause: etcdfence.CauseMaintenance}))
		z.expect(moved, z.far, locality.Vacated)
		z.near.Stop()
		z.near.Start()
		z.expect(moved+3*time.Second, z.near, locality.Nearest)
	})
}

func TestPrimaryDoesNotReturnToAnUnfitNode(t *testing.T) {
	inZones(t, func(z *zones) {
		z.follow()
		z.expect(moved, z.near, locality.Nearest)
		z.ok(z.Fence.RequestHandover(z.t.Context(), etcdfence.Handover{To: z.far.ID, Cause: etcdfence.CauseMaintenance, Unfit: z.near.ID}))
		z.expect(moved, z.far, locality.Unfit)
		z.failover("")
		z.expect(moved, z.first, locality.Unfit)
		z.near.Stop()
		z.near.Start()
		z.expect(2*moved, z.first, locality.Unfit)
	})
}

func TestPrimaryWaitsForOtherNodes(t *testing.T) {
	inZones(t, func(z *zones) {
		nodes, err := z.Fence.Nodes(z.t.Context())
		z.ok(err)
		z.follow()
		for reason, other := range map[locality.Reason]etcdfence.NodeInfo{
			locality.Loading:   {ID: "loading", Role: node.RoleLoading.String(), Version: nodes[0].Version, Reads: nodes[0].Reads},
			locality.Upgrading: {ID: "older", Role: node.RoleReplica.String(), Version: "0.0.1"},
			locality.Sharded:   {ID: "elsewhere", Role: node.RolePrimary.String(), Shard: 1},
		} {
			registration, err := z.Fence.Register(z.t.Context(), other)
			z.ok(err)
			z.expect(moved, z.first, reason)
			z.ok(registration.Close())
		}
		z.expect(moved, z.near, locality.Nearest)
	})
}

// The near replica would win a plain race, so it is held back for most of its head start.
func TestElectionPrefersNearReplica(t *testing.T) {
	inZones(t, func(z *zones) {
		z.Fabric.Add(fabric.Rule{From: memetcd.Host, To: z.near.ID, Delay: locality.HeadStart / 4})
		z.first.Stop()
		if got, _ := z.primary(); got != z.near {
			z.t.Errorf("%s won", got.ID)
		}
	})
}

func TestElectionDoesNotWaitLongForDeadReplica(t *testing.T) {
	inZones(t, func(z *zones) {
		z.near.Kill()
		z.first.Stop()
		time.Sleep(locality.HeadStart + 10*zoneLatency)
		if !z.far.Is(node.RolePrimary) {
			z.t.Error("the far replica has not taken over")
		}
	})
}

func TestNamedSuccessorDoesNotYield(t *testing.T) {
	inZones(t, func(z *zones) {
		z.ok(z.Fence.RequestHandover(z.t.Context(), etcdfence.Handover{To: z.far.ID}))
		time.Sleep(locality.HeadStart)
		if !z.far.Is(node.RolePrimary) {
			z.t.Error("the named replica has not taken over")
		}
	})
}

func TestPrimaryDoesNotMoveBehindAFilter(t *testing.T) {
	inZones(t, func(z *zones) {
		heal := z.Fabric.Add(fabric.Rule{From: z.first.ID, To: z.near.ID, Effect: fabric.Hold})
		z.follow()
		time.Sleep(2 * moved)
		if got, _ := z.primary(); got != z.first {
			z.t.Fatalf("the primary has moved to %s", got.ID)
		}
		heal()
		z.expect(moved, z.near, locality.Nearest)
	})
}
