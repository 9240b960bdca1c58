package clients

import (
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Who applications are, and the shard's cluster.
const (
	clusterName = "shop"
	username    = cluster.Username
	password    = cluster.Password
)

// testCluster is one shard on three nodes, which serve in clear and over TLS.
type testCluster struct {
	*cluster.Cluster
	t   *testing.T
	tls *testenv.TLS
	// apps must be served again between the steps of an event.
	apps []*app
}

func startCluster(t *testing.T) *testCluster {
	t.Helper()
	return startClusterOf(t, cluster.NodeOptions{})
}

// startClusterOf is startCluster with another version, lease or flags.
func startClusterOf(t *testing.T, o cluster.NodeOptions) *testCluster {
	t.Helper()
	c := &testCluster{Cluster: cluster.Start(t, clusterName, 3, cluster.NoTLS), t: t, tls: testenv.NewTLS(t)}
	o.TLS, o.PrimaryPort, o.SentinelPort = c.tls, true, true
	for range 3 {
		c.StartNode(o)
	}
	c.AwaitSettled()
	return c
}

// reportTo makes the cluster fail another test, such as a subtest.
func (c *testCluster) reportTo(t *testing.T) { c.t, c.T = t, t }

func local(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// restore starts the nodes again that an event has ended.
func (c *testCluster) restore(b *balancer) {
	c.t.Helper()
	for _, m := range c.Nodes {
		if b.lost == m.ID {
			m.Kill()
			b.regain()
		}
		if !m.Running() {
			m.Restart()
		}
	}
	c.AwaitSettled()
}
