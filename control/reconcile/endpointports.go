package reconcile

import (
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

// PortObstacle says why a cluster cannot have these endpoint_ports, or returns "". It names other clusters only
// if named is set, because a token's scope may hide them.
func PortObstacle(all fleet.Overview, cluster string, ports []int, named bool) string {
	d := deciderOfPorts(all)
	d.in.Cluster.Name = cluster
	return d.portObstacle(ports, named)
}

// noEndpointPorts is why a cluster gets no endpoint, and what to do about it.
const noEndpointPorts = "the hosts have no ports left for another endpoint: delete a cluster, or widen `ports` on every host (--node-ports in dev)"

// CheckNewEndpoint refuses a new cluster whose clients would get the address of one node instead of an endpoint.
// Those of the other clusters that have no endpoint yet take their ports first. named is as in PortObstacle.
func CheckNewEndpoint(all fleet.Overview, others []spec.Cluster, c *spec.Cluster, named bool) spec.Problems {
	d := deciderOfPorts(all)
	if !d.hostsAllowEndpoints() {
		return nil
	}

	// choose returns the endpoint that a cluster would get, or nil.
	choose := func(c *spec.Cluster) *fleet.Endpoint {
		d.in.Cluster = Cluster{Name: c.Name, Spec: *c}
		d.clusterMode = d.in.Cluster.clusterMode()
		return d.newEndpoint(c.Port)
	}
	for _, other := range others {
		if _, has := d.in.Endpoints[other.Name]; has {
			continue
		}
		if e := choose(&other); e != nil {
			d.in.Endpoints[other.Name] = *e
		}
	}

	if choose(c) == nil {
		return spec.Problems{{Path: "port", Message: noEndpointPorts}}
	}
	if c.Port == 0 || len(c.EndpointPorts) > 0 {
		return nil
	}
	if why := d.portObstacle([]int{c.Port}, named); why != "" {
		return spec.Problems{{Path: "port", Message: why + ": choose another port, or omit it to get a free one"}}
	}
	return nil
}

// hostsAllowEndpoints reports whether the hosts would have ports for an endpoint if they were empty. If not, they are
// configured to do without endpoints, as hosts that share one address must be.
func (d *decider) hostsAllowEndpoints() bool {
	empty := decider{in: Input{Hosts: d.in.Hosts}}
	return empty.relayingHosts() > 0 && empty.newEndpoint(0) != nil
}

// deciderOfPorts returns a decider that knows only the hosts and their ports in use.
func deciderOfPorts(all fleet.Overview) *decider {
	d := &decider{in: Input{Endpoints: map[string]fleet.Endpoint{}}}
	maps.Copy(d.in.Endpoints, all.Endpoints)
	for _, h := range all.Hosts {
		d.in.Hosts = append(d.in.Hosts, Host{Host: h, Alive: true})
	}
	for host, nodes := range all.Assigned {
		for _, a := range nodes {
			d.in.Assigned = append(d.in.Assigned, Assigned{Host: host, Assignment: a})
		}
	}
	return d
}

func (d *decider) portObstacle(ports []int, named bool) string {
	describe := func(cluster string) string {
		if named || cluster == d.in.Cluster.Name {
			return "cluster " + cluster
		}
		return "another cluster"
	}
	if own := d.ownEndpoint(); own != nil {
		ports = own.At(ports).Ports()
	}
	var taken []int
	owners := map[int]string{}
	for name, e := range d.in.Endpoints {
		if name == d.in.Cluster.Name {
			continue
		}
		for _, port := range e.Ports() {
			taken, owners[port] = append(taken, port), describe(name)
		}
	}
	for _, a := range d.in.Assigned {
		owners[a.Port] = "a node of " + describe(a.Cluster)
	}
	for _, port := range ports {
		outside := slices.IndexFunc(d.in.Hosts, func(h Host) bool {
			return h.Alive && h.FirstEndpointPort > 0 && (port < h.FirstEndpointPort || port > h.LastEndpointPort)
		})
		switch {
		case owners[port] != "":
			return fmt.Sprintf("port %d is taken by %s", port, owners[port])
		case outside >= 0:
			h := d.in.Hosts[outside]
			return fmt.Sprintf("port %d is outside the --ports of %s, %d-%d", port, h.ID, h.FirstEndpointPort, h.LastEndpointPort)
		case !d.spares(port, taken):
			return fmt.Sprintf("port %d would leave too few of the --ports for nodes", port)
		}
		taken, owners[port] = append(taken, port), "this endpoint, for other clients"
	}
	return ""
}

// requestedEndpoint returns a new endpoint at the cluster's endpoint_ports. It is nil without any, or if they are not free.
func (d *decider) requestedEndpoint() *fleet.Endpoint {
	ports, e := d.in.Cluster.Spec.EndpointPorts, fleet.Endpoint{Cluster: d.in.Cluster.Name}
	if len(ports) == 0 {
		return nil
	}
	if d.clusterMode {
		e.ClusterPort = ports[0]
	}
	for range 3 - len(ports) {
		ports = slices.Concat(ports, d.freeEndpointPorts(1, append(d.endpointPorts(), ports...)))
	}
	if e = e.At(ports); d.portObstacle(e.Ports(), false) != "" {
		return nil
	}
	return &e
}

// moveEndpoint gives an endpoint the cluster's endpoint_ports. Until all of them are free, it stays where it is.
func (d *decider) moveEndpoint(own *fleet.Endpoint) {
	ports := d.in.Cluster.Spec.EndpointPorts
	d.pend("moving the endpoint to ports %s", spec.FormatPorts(ports))
	if why := d.portObstacle(ports, false); why != "" {
		d.stall("%s: free it, or choose other endpoint_ports", why)
		return
	}
	d.act(SetEndpoint{Endpoint: new(own.At(ports)), Why: "its endpoint_ports have changed"})
}

// hasEndpointPorts reports whether the spec decides the endpoint's ports, which may then differ from those in the status.
func (d *decider) hasEndpointPorts() bool { return len(d.in.Cluster.Spec.EndpointPorts) > 0 }
