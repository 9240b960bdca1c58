package reconcile

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// relaying is a scene whose hosts hold endpoints, and whose nodes take what they bring.
func relaying(in *Input) {
	in.HoldsEndpoints = true
	for i := range in.Hosts {
		in.Hosts[i].FirstEndpointPort, in.Hosts[i].LastEndpointPort = 6379, 6399
	}
}

// withEndpoint has an endpoint.
func withEndpoint(in *Input) {
	relaying(in)
	in.Endpoints = map[string]fleet.Endpoint{"shop": {Cluster: "shop", PrimaryPort: 6398, ReaderPort: 6399}}
	in.Relays = []etcdfence.NodeInfo{{Relayed: true}}
	in.Cluster.Status.ClusterEndpoint = spec.Endpoint{Address: "10.0.0.1", Port: 6398}
}

// fresh is a cluster that was just asked for, with a port.
func fresh(in *Input) {
	in.Cluster.Spec.Port = 6380
	in.Cluster.Status, in.Assigned, in.Nodes = spec.ClusterStatus{}, nil, nil
}

// A port that was asked for is the endpoint's, if the cluster is new, and nodes have others.
func TestPortIsTheEndpoints(t *testing.T) {
	own := func(in *Input) {
		in.Endpoints = map[string]fleet.Endpoint{"shop": {PrimaryPort: 6380, ReaderPort: 6398}}
	}
	for name, c := range map[string]struct {
		change []func(*Input)
		want   string
	}{
		"first the endpoint": {[]func(*Input){fresh}, "endpoint at ports 6380 and 6398: it stays the same across failovers and node changes"},
		"then the nodes":     {[]func(*Input){fresh, own}, "assign node shop-0001-001 on host a1: the shard has too few nodes at 6379"},
		"old hosts": {[]func(*Input){fresh, host("a2", func(h *Host) { h.FirstEndpointPort = 0 })},
			"assign node shop-0001-001 on host a1: the shard has too few nodes at 6380"},
	} {
		d := Decide(scene(1, append([]func(*Input){relaying}, c.change...)...))
		got := ""
		for _, a := range d.Actions {
			switch a := a.(type) {
			case SetEndpoint:
				got = a.String()
			case Assign:
				if got == "" {
					got = fmt.Sprintf("%v at %d", a, a.Port)
				}
			}
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestEndpointIsOpened(t *testing.T) {
	for name, c := range map[string]struct {
		change []func(*Input)
		want   string // the action; "": none
	}{
		"all are able":     {nil, "endpoint at ports 6397 and 6398: it stays the same across failovers and node changes"},
		"an old host":      {[]func(*Input){host("a2", func(h *Host) { h.FirstEndpointPort = 0 })}, ""},
		"an old host gone": {[]func(*Input){host("a2", func(h *Host) { h.FirstEndpointPort, h.Alive = 0, false })}, "endpoint at ports 6397 and 6398: it stays the same across failovers and node changes"},
		"ports are taken": {[]func(*Input){func(in *Input) {
			in.Endpoints = map[string]fleet.Endpoint{"other": {PrimaryPort: 6396, ReaderPort: 6398}}
			in.Assigned[0].Port = 6399
		}}, "endpoint at ports 6394 and 6395: it stays the same across failovers and node changes"},
		"a host has others":  {[]func(*Input){host("b1", func(h *Host) { h.LastEndpointPort = 6390 })}, "endpoint at ports 6388 and 6389: it stays the same across failovers and node changes"},
		"two ports":          {[]func(*Input){host("b1", func(h *Host) { h.FirstEndpointPort, h.LastEndpointPort = 6390, 6391 })}, "endpoint at ports 6390 and 6391: it stays the same across failovers and node changes"},
		"one port":           {[]func(*Input){host("b1", func(h *Host) { h.FirstEndpointPort, h.LastEndpointPort = 6390, 6390 })}, ""},
		"no port for all":    {[]func(*Input){host("b1", func(h *Host) { h.FirstEndpointPort, h.LastEndpointPort = 7000, 7010 })}, ""},
		"few ports":          {[]func(*Input){host("c2", func(h *Host) { h.FirstPort = 6396 })}, "endpoint at ports 6393 and 6394: it stays the same across failovers and node changes"},
		"it is there":        {[]func(*Input){withEndpoint}, ""},
		"nobody holds them":  {[]func(*Input){func(in *Input) { in.HoldsEndpoints = false }}, ""},
		"the cluster is old": {[]func(*Input){func(in *Input) { in.Nodes = nil }}, ""},
	} {
		d := Decide(scene(1, append([]func(*Input){relaying}, c.change...)...))
		got := ""
		for _, a := range d.Actions {
			if e, ok := a.(SetEndpoint); ok {
				got = e.String()
			}
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestEndpointStays(t *testing.T) {
	at := func(address string) spec.Endpoint { return spec.Endpoint{Address: address, Port: 6398} }
	for name, c := range map[string]struct {
		change []func(*Input)
		want   spec.Endpoint
	}{
		"as it was":                       {nil, at("10.0.0.1")},
		"another primary":                 {[]func(*Input){leader(2)}, at("10.0.0.1")},
		"nobody leads":                    {[]func(*Input){leader(0)}, at("10.0.0.1")},
		"its host has just gone":          {[]func(*Input){host("a1", gone(time.Second)), unregistered(1)}, at("10.0.0.1")},
		"its host is gone":                {[]func(*Input){host("a1", gone(time.Hour)), unregistered(1)}, at("10.0.0.2")},
		"its host is drained":             {[]func(*Input){host("a1", func(h *Host) { h.Draining = true })}, at("10.0.0.2")},
		"its agent is gone, and no node":  {[]func(*Input){host("a1", gone(time.Minute))}, at("10.0.0.1")},
		"a name for all hosts":            {[]func(*Input){func(in *Input) { in.Policy.EndpointAddress = "db.example.com" }}, at("db.example.com")},
		"the primary itself was told":     {[]func(*Input){func(in *Input) { in.Cluster.Status.ClusterEndpoint = spec.Endpoint{Address: "10.0.0.9", Port: 6379} }}, at("10.0.0.1")},
		"a control plane that makes none": {[]func(*Input){func(in *Input) { in.HoldsEndpoints = false }}, at("10.0.0.1")},
		"its nodes have the port":         {[]func(*Input){func(in *Input) { in.Cluster.Spec.Port = 6379 }}, spec.Endpoint{Address: "10.0.0.1", Port: 6379}},
		"hosts do not reach the nodes": {[]func(*Input){func(in *Input) {
			in.Relays[0].Relayed, in.Cluster.Status.ClusterEndpoint = false, spec.Endpoint{}
		}}, spec.Endpoint{Address: "10.0.0.1", Port: 6379}},
		"they did, and do not now":       {[]func(*Input){func(in *Input) { in.Relays[0].Relayed = false }}, at("10.0.0.1")},
		"no endpoint yet: the primary's": {[]func(*Input){func(in *Input) { in.Endpoints = nil }}, spec.Endpoint{Address: "10.0.0.1", Port: 6379}},
	} {
		st := Decide(scene(1, append([]func(*Input){withEndpoint}, c.change...)...)).Status
		readers := spec.Endpoint{Address: c.want.Address, Port: 6399}
		if c.want.Port == 6379 {
			readers = spec.Endpoint{}
		}
		if st.ClusterEndpoint != c.want || st.ReaderEndpoint != readers {
			t.Errorf("%s: %v and %v, want %v", name, st.ClusterEndpoint, st.ReaderEndpoint, c.want)
		}
	}
}
