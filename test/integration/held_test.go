package integration

import (
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// startHeld runs two nodes of the previous release under load, on a shard that has not finalized the upgrade to it.
func startHeld(t *testing.T, previous string) (*testCluster, *writers) {
	c := startCluster(t, 0, cluster.NodeOptions{})
	err := errors.Join(c.Shard.BeginLevel(t.Context(), level.Automatic), c.Shard.Initialize(t.Context(), etcdfence.Sealed{EpochBase: 100}))
	if err != nil {
		t.Fatal(err)
	}
	c.AddNodes(2, cluster.NodeOptions{Program: previous})
	ws := c.startWriters(2)
	ws.waitAcks(50)
	c.wantLevel(level.Automatic)
	return c, ws
}

func (c *testCluster) wantLevel(want int) {
	c.t.Helper()
	if at, err := c.Shard.Level(c.t.Context()); at != want {
		c.t.Fatalf("the shard is at level %d, want %d: %v", at, want, err)
	}
}

// rollBackAndVerify hands over to an upgraded node, and then to the previous release, which starts from storage.
func (c *testCluster) rollBackAndVerify(ws *writers, upgraded, other *cluster.Node, previous string) {
	c.t.Helper()
	c.wantLevel(level.Oldest)
	c.lead(upgraded)
	ws.waitAcks(50)
	other.Terminate(cluster.Patience)
	other.StartAs(previous)
	c.AwaitServing(other)
	c.lead(other)
	ws.waitAcks(50)

	ws.end()
	db := c.Dial(other.Addr)
	defer db.Close()
	ws.verify(db)
	c.sameEverywhere()
	c.Run("wal", "verify")
}

func TestRunningClusterAtLevel11IsRefusedUntilItIsFinalized(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	previous, current := testenv.Previous(t), testenv.Redoubt(t)
	c, ws := startHeld(t, previous)
	primary, replica := c.Nodes[0], c.Nodes[1]
	c.lead(primary)

	replica.Terminate(cluster.Patience)
	replica.StartAs(current)
	const step = "880de4ed, run `redoubt upgrade finalize --cluster "
	if code := replica.Wait(2 * cluster.Patience); code != 1 || !strings.Contains(replica.Log(), step) {
		t.Fatalf("the upgraded node has exit code %d, want 1 and %q:\n%s", code, step, replica.Log())
	}
	ws.waitAcks(50)
	c.wantLevel(level.Automatic)

	if out, code := c.TryAs(previous, "upgrade", "finalize"); code != 0 {
		t.Fatalf("upgrade finalize: exit code %d\n%s", code, out)
	}
	replica.StartAs(current)
	c.AwaitServing(replica)
	c.rollBackAndVerify(ws, replica, primary, previous)
}

// The crash leaves registrations in etcd, which must not count as a running cluster.
func TestCrashedClusterAtLevel11UpgradesWhole(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	previous, current := testenv.Previous(t), testenv.Redoubt(t)
	c, ws := startHeld(t, previous)

	c.Crash(c.Nodes...)
	for _, n := range c.Nodes {
		n.StartAs(current)
	}
	for _, n := range c.Nodes {
		c.AwaitServing(n)
	}
	c.rollBackAndVerify(ws, c.Nodes[0], c.Nodes[1], previous)
}
