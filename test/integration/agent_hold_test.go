package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Deleting keys raises etcd's revision, so only the assignment itself tells the agent that this is no regular removal.
func TestAgentKeepsANodeWhoseAssignmentWasDeleted(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	h := startHosts(t, 1, nil)
	plane := h.control("control")
	c, _ := h.client(plane, wire.Admin)
	want := spec.NewCluster("main")
	want.NodeMemory, want.ACLName, want.TLSEnabled, want.NumReplicasPerShard = 256<<20, spec.OpenAccess, false, 0
	made, err := c.Clusters.Create(t.Context(), want)
	must(t, err)
	await(t, c, made.Operation, nil)
	write(t, c, "main", "k")
	rdb := connectTo(t, c, "main")

	plane.Kill()
	_, err = h.etcd.Client(t).Delete(t.Context(), "/redoubt-control/assigned/", clientv3.WithPrefix())
	must(t, err)
	testenv.Eventually(t, testenv.Patience, "the node is held, and serves", func(ctx context.Context) error {
		o, err := h.fleet.Overview(ctx)
		for _, s := range o.Statuses[h.list[0].ID] {
			if s.State == fleet.Running && strings.Contains(s.Message, "etcd has lost this node's assignment") {
				return rdb.Get(ctx, "k").Err()
			}
		}
		return fmt.Errorf("%+v, %v", o.Statuses, err)
	})
}
