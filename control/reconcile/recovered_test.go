package reconcile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// endpointAt gives the cluster an endpoint that its status names at an address.
func endpointAt(address string) func(*Input) {
	return func(in *Input) {
		in.Endpoints = map[string]fleet.Endpoint{"shop": {Cluster: "shop", PrimaryPort: 6398, ReaderPort: 6399}}
		in.Cluster.Status.ClusterEndpoint = spec.Endpoint{Address: address, Port: 6398}
		for i := range in.Hosts {
			in.Hosts[i].FirstEndpointPort, in.Hosts[i].LastEndpointPort = 6379, 6399
		}
	}
}

func TestRecoveredClusterIsAvailableOnceItServes(t *testing.T) {
	recovered := func(in *Input) { in.Cluster.Status.Status = spec.Modifying }
	loading := node(1, func(_ *Assigned, n *etcdfence.NodeInfo) { n.Role = roleLoading })
	justStarted := node(1, func(_ *Assigned, n *etcdfence.NodeInfo) { n.Started = noon })
	for name, tc := range map[string]struct {
		in   Input
		want spec.Phase
	}{
		"an ordinary failover":       {scene(1, leader(0)), spec.Available},
		"a lost shard":               {scene(1, func(in *Input) { in.Shards[0] = Shard{} }), spec.Modifying},
		"no primary":                 {scene(1, recovered, leader(0)), spec.Modifying},
		"the primary loads":          {scene(1, recovered, loading), spec.Modifying},
		"the endpoint's host is old": {scene(1, recovered, endpointAt("10.9.9.9")), spec.Modifying},
		"no relay has connected":     {scene(1, recovered, endpointAt("10.0.0.1"), justStarted), spec.Modifying},
		"a replica stays missing":    {scene(1, recovered, endpointAt("10.0.0.1"), unregistered(2)), spec.Available},
		"it serves":                  {scene(1, recovered), spec.Available},
	} {
		if got := Decide(tc.in).Status.Status; got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestHostAtANewAddressGetsANewCertificate(t *testing.T) {
	d := Decide(scene(1, secure, certificate(80*24*time.Hour), host("b1", func(h *Host) { h.Address = "10.9.9.9" })))
	if got := fmt.Sprint(d.Actions); !strings.HasPrefix(got, "[renew node shop-0001-002") {
		t.Errorf("actions %s", got)
	}
}

func TestRemovedHostIsReplacedWithoutGrace(t *testing.T) {
	stopped := node(2, func(a *Assigned, _ *etcdfence.NodeInfo) { a.Goal, a.Generation = fleet.Stop, 2 })
	d := Decide(scene(1, endpointAt("10.0.0.2"), stopped, unregistered(2), host("b1", gone(0))))
	if got := fmt.Sprint(d.Actions); !strings.Contains(got, "shop-0001-003") || d.Status.ClusterEndpoint.Address != "10.0.0.1" {
		t.Errorf("actions %s, endpoint %v", got, d.Status.ClusterEndpoint)
	}
}

func TestRegisteredNodeThatFailsItsProbeGetsANewCertificate(t *testing.T) {
	starting := node(2, func(a *Assigned, _ *etcdfence.NodeInfo) { a.Status.State = fleet.Starting })
	d := Decide(scene(1, secure, certificate(80*24*time.Hour), starting, host("b1", func(h *Host) { h.Address = "10.9.9.9" })))
	if got := fmt.Sprint(d.Actions); !strings.HasPrefix(got, "[renew node shop-0001-002") {
		t.Errorf("actions %s", got)
	}
}

func TestUnmirroredClusterIsNotToldToRecover(t *testing.T) {
	rebuilt := func(in *Input) { in.Cluster.Status.DataOrigin = spec.DataUnmirrored }
	if got := Decide(scene(1, rebuilt, func(in *Input) { in.Shards[0] = Shard{} })).Status; got.Reason != unmirrored || got.DataOrigin != spec.DataUnmirrored {
		t.Errorf("without data: %+v", got)
	}
	standby := Decide(scene(1, rebuilt, func(in *Input) {
		in.Shards[0], in.Cluster.Spec.Standby, in.Cluster.Spec.MirrorStore, in.Region.Following = Shard{}, true, "east", true
	}))
	if standby.Status.Reason != unmirrored || standby.Status.Status != spec.Modifying || len(standby.Actions) > 0 {
		t.Errorf("a standby without data: %+v, actions %v", standby.Status, standby.Actions)
	}
	if got := Decide(scene(1, rebuilt)).Status; got.Reason != "" || got.DataOrigin != spec.DataAdopted {
		t.Errorf("with data: %+v", got)
	}
}
