package cluster

import (
	"strings"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Sidecar is a relay without access to etcd. Heal does not revive it.
type Sidecar struct {
	Proc    *testenv.Process
	Addr    string // for clients
	Metrics string // URL
}

// StartSidecar starts a sidecar for a standalone shard, without waiting until it serves.
func (c *Cluster) StartSidecar(t testenv.TB) Sidecar {
	t.Helper()
	var nodes []string
	for _, n := range c.Nodes {
		nodes = append(nodes, n.Addr)
	}
	addr, metrics := testenv.FreeAddr(t), testenv.FreeAddr(t)
	args := []string{"relay", "--nodes", strings.Join(nodes, ","), "--listen", addr, "--metrics-listen", metrics}
	proc := testenv.Start(t, c.target.BareCommand("sidecar", args...))
	return Sidecar{Proc: proc, Addr: addr, Metrics: "http://" + metrics + "/metrics"}
}
