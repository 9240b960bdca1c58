package integration

import (
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// A node's memory may be the last copy of its data, so an agent that is moved to an empty etcd must not stop it.
func TestAgentKeepsNodesThatEtcdHasLost(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	h := startHostsOn(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), nil, 1, nil)
	a := h.list[0]
	for range 50 { // more revisions than the empty etcd reaches
		h.assign(a, 1, nil)
	}
	h.assign(a, 2, nil)
	pid := h.awaitRunning(a, 2).PID

	empty := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	h.fleet = fleet.Open(empty.Client(t), fleet.Options{})
	a.args[slices.Index(a.args, "--etcd")+1] = empty.Endpoints()[0]
	restart(a.proc, a.args)
	h.await(a, "held", func(s fleet.Status) bool {
		return s.PID == pid && s.State == fleet.Running && strings.Contains(s.Message, "etcd has lost")
	})
	h.assign(a, 1, func(stop *fleet.Assignment) { stop.Goal = fleet.Stop })
	h.await(a, "stopped", func(s fleet.Status) bool { return s.State == fleet.Stopped })
}
