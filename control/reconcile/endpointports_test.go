package reconcile

import (
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

func TestEndpointPorts(t *testing.T) {
	created := func(in *Input) { fresh(in); in.Cluster.Spec.Port = 0 }
	for name, c := range map[string]struct {
		state       func(*Input)
		ports, want []int
		reason      string
	}{
		"new":                 {created, []int{6390, 6391, 6392}, []int{6390, 6391, 6392}, ""},
		"new, with one port":  {created, []int{6399}, []int{6399, 6398, 6397}, ""},
		"unchanged":           {withEndpoint, []int{6398}, nil, ""},
		"one port":            {withEndpoint, []int{6390}, []int{6390, 6399}, ""},
		"overlapping its own": {withEndpoint, []int{6397, 6398, 6399}, []int{6397, 6398, 6399}, ""},
		"its reader port":     {withEndpoint, []int{6399}, nil, "taken by this endpoint"},
		"a node's port":       {withEndpoint, []int{6379}, nil, "taken by a node of cluster shop"},
		"outside the range":   {withEndpoint, []int{7000}, nil, "outside the --ports"},
		"another cluster's port": {func(in *Input) {
			withEndpoint(in)
			in.Endpoints["bank"] = fleet.Endpoint{ClusterPort: 6391}
		}, []int{6390, 6391}, nil, "port 6391 is taken by another cluster"},
	} {
		d := Decide(scene(1, relaying, c.state, func(in *Input) { in.Cluster.Spec.EndpointPorts = c.ports }))
		var got []int
		for _, a := range d.Actions {
			switch a := a.(type) {
			case SetEndpoint:
				got = a.Endpoint.Ports()
			case Assign:
				t.Errorf("%s: %v", name, a)
			}
		}
		if !slices.Equal(got, c.want) || !strings.Contains(d.Status.Reason, c.reason) {
			t.Errorf("%s: ports %v and reason %q, want %v and %q", name, got, d.Status.Reason, c.want, c.reason)
		}
	}
}

// portsRunOut gives another cluster the only ports that all hosts have for endpoints.
func portsRunOut(in *Input) {
	relaying(in)
	in.Hosts[0].FirstEndpointPort = 6398
	in.Endpoints = map[string]fleet.Endpoint{"bank": {PrimaryPort: 6398, ReaderPort: 6399}}
}

func TestNewClusterWaitsForEndpointPorts(t *testing.T) {
	d := Decide(scene(1, portsRunOut, func(in *Input) { in.Cluster.Status.ObservedVersion = 0 }))
	if st := d.Status; st.Status != spec.Creating || st.ClusterEndpoint != (spec.Endpoint{}) || !strings.Contains(st.Reason, "no ports left") || !d.Stalled {
		t.Errorf("status %s at %v, reason %q, stalled %v", st.Status, st.ClusterEndpoint, st.Reason, d.Stalled)
	}
}

func TestClusterWithoutStableEndpointIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		change []func(*Input)
		reason string
	}{
		"the ports have run out":  {[]func(*Input){portsRunOut}, "does not follow a failover, because the hosts have no ports left"},
		"its nodes have the port": {[]func(*Input){withEndpoint, func(in *Input) { in.Cluster.Spec.Port = 6379 }}, "update shop --endpoint-ports 6398"},
		"after that command": {[]func(*Input){withEndpoint, func(in *Input) {
			in.Cluster.Spec.Port, in.Cluster.Spec.EndpointPorts = 6379, []int{6398}
		}}, ""},
		"it has an endpoint": {[]func(*Input){withEndpoint}, ""},
		"separate ranges":    {[]func(*Input){relaying, host("b1", func(h *Host) { h.FirstEndpointPort, h.LastEndpointPort = 7000, 7010 })}, ""},
	} {
		in := scene(1, c.change...)
		st := Decide(in).Status
		if !strings.Contains(st.Reason, c.reason) || (st.Reason == "") != (c.reason == "") {
			t.Errorf("%s: reason %q, want %q", name, st.Reason, c.reason)
		}
		if st.Status != spec.Available || st.ObservedVersion != in.Cluster.Version || st.ClusterEndpoint.Port == 0 {
			t.Errorf("%s: the cluster is %s in version %d at %v", name, st.Status, st.ObservedVersion, st.ClusterEndpoint)
		}
	}
}

func TestCheckNewEndpoint(t *testing.T) {
	// The host can spare four ports, of which bank has three.
	all := fleet.Overview{
		Hosts:     map[string]fleet.Host{"a": {ID: "a", FirstPort: 6379, LastPort: 6386, FirstEndpointPort: 6379, LastEndpointPort: 6386}},
		Assigned:  map[string]map[string]fleet.Assignment{"a": {"bank-1": {Cluster: "bank", Port: 6379}}},
		Endpoints: map[string]fleet.Endpoint{"bank": {PrimaryPort: 6384, ReaderPort: 6385, SentinelPort: 6386}},
	}
	roomy, separate := all, all
	roomy.Endpoints = nil
	separate.Hosts = map[string]fleet.Host{"a": all.Hosts["a"], "b": {ID: "b", FirstEndpointPort: 7000, LastEndpointPort: 7100}}
	sharded := spec.Cluster{Name: "events", ClusterMode: spec.ModeEnabled, NumShards: 2}
	for name, c := range map[string]struct {
		all     fleet.Overview
		others  []spec.Cluster
		cluster spec.Cluster
		want    string
	}{
		"enough ports":           {roomy, nil, spec.Cluster{}, ""},
		"one port left":          {all, nil, spec.Cluster{}, "no ports left"},
		"cluster mode needs one": {all, []spec.Cluster{{Name: "bank"}}, sharded, ""},
		"another one is waiting": {all, []spec.Cluster{{Name: "queue", ClusterMode: spec.ModeEnabled}}, sharded, "no ports left"},
		"a free port":            {roomy, nil, spec.Cluster{Port: 6381}, ""},
		"a node's port":          {roomy, nil, spec.Cluster{Port: 6379}, "port 6379 is taken by a node of cluster bank"},
		"separate ranges":        {separate, nil, spec.Cluster{}, ""},
	} {
		got := ""
		if err := CheckNewEndpoint(c.all, c.others, &c.cluster, true).Err(); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestMovedEndpointKeepsItsAddressAndNodes(t *testing.T) {
	d := Decide(scene(1, withEndpoint, func(in *Input) {
		c := &in.Cluster
		c.Spec.Port, c.Spec.EndpointPorts, in.Relays = 6390, []int{6398}, nil // the relays are registering again
		c.Status.ClusterEndpoint, c.Status.ReaderEndpoint = spec.Endpoint{Address: "10.0.0.2", Port: 6390}, spec.Endpoint{Address: "10.0.0.2", Port: 6399}
	}))
	if got := d.Status.ClusterEndpoint; got != (spec.Endpoint{Address: "10.0.0.2", Port: 6398}) || len(d.Actions) > 0 {
		t.Errorf("endpoint %v, actions %v", got, d.Actions)
	}
}

func TestStandbyWaitsForItsSourcesEndpoint(t *testing.T) {
	for _, inherit := range [][]string{nil, {spec.FieldEndpointPorts}} {
		d := Decide(scene(1, relaying, fresh, func(in *Input) {
			c := &in.Cluster.Spec
			c.Standby, c.MirrorStore, c.Inherit, in.Region.Following = true, "east", inherit, true
			in.Jobs = map[string]Job{"mirror/east/": {Running: true, Progress: mirrorRunning}}
		}))
		if waits := len(d.Actions) == 0; waits != (inherit != nil) {
			t.Errorf("with %v left to inherit: %v", inherit, d.Actions)
		}
	}
}
