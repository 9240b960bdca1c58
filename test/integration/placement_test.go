package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The primary is in another zone than etcd's leader. It stays while a node of another version runs, and moves under
// load once that node is gone.
func TestPrimaryFollowsEtcdLeader(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	const latency = 5 * time.Millisecond // well above the noise of a busy machine
	released := testenv.WithVersion(t, testenv.Previous(t), t.TempDir(), "v1.10.0")
	// No spontaneous election may move etcd's leader.
	etcd := stores.StartEtcd(t, 3, stores.EtcdOptions{ElectionTimeout: 2 * time.Second})
	c := newCluster(t, etcd, stores.StartVersityGW(t), cluster.Bare)
	leader := etcd.Leader()
	inZone := func(offset int) []string { return etcd.EndpointsFrom(t, (leader+offset)%3, latency) }
	follow := []string{"--follow-etcd-leader"}
	c.AddNode(cluster.NodeOptions{EtcdURLs: inZone(1), Flags: follow})
	old := c.AddNode(cluster.NodeOptions{EtcdURLs: inZone(2), Program: released})
	near := c.AddNode(cluster.NodeOptions{EtcdURLs: inZone(0), Flags: follow})
	awaitStatus := func(parts ...string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, fmt.Sprint("status says ", parts), func(context.Context) error {
			out, _ := c.Try("status")
			for _, part := range parts {
				if !strings.Contains(out, part) {
					return fmt.Errorf("it says:\n%s", out)
				}
			}
			return nil
		})
	}
	awaitStatus("primary   node-0", "node-2 is nearer", "but the nodes run different versions")
	if out, code := c.TryAs(released, "status"); code != 0 {
		t.Errorf("the released status: exit %d\n%s", code, out)
	}

	ws := c.startWriters(1)
	old.Terminate(testenv.Patience)
	if got := c.PrimaryOtherThan(c.Nodes[0]); got != near {
		t.Fatalf("%s is the primary", got.ID)
	}
	awaitStatus("primary   node-2", "no node in another zone is clearly nearer")
	ws.waitAcks(10)
	ws.end()
	db := c.Dial(near.Addr)
	defer db.Close()
	ws.verify(db)
}
