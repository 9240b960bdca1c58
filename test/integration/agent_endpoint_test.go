package integration

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// A name that leads to all hosts is what clients are told, and what certificates are for. Here it is the
// address of a host that runs no node of the cluster.
func TestEndpointAddress(t *testing.T) {
	t.Parallel()
	h := startHosts(t, 2, nil)
	c, _ := h.client(h.control("control", "--endpoint-address", h.list[1].Address), wire.Admin)
	want := spec.NewCluster("main")
	want.NodeMemory, want.ACLName, want.TLSEnabled, want.NumReplicasPerShard, want.AvailabilityZones = 64<<20, spec.OpenAccess, false, 0, []string{"a"}
	made, err := c.Clusters.Create(t.Context(), want)
	must(t, err)
	await(t, c, made.Operation, nil)
	if s := clusterStatus(t, c, "main"); s.ClusterEndpoint.Address != h.list[1].Address || s.ReaderEndpoint.Address != h.list[1].Address {
		t.Errorf("clients are told %+v and %+v", s.ClusterEndpoint, s.ReaderEndpoint)
	}
	must(t, connectTo(t, c, "main").Set(t.Context(), "k", "v", 0).Err())
}
