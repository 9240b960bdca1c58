package reconcile

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
)

// Endpoints writes what all hosts hold for clusters (package control/relay), under the fence.
type Endpoints interface {
	// SetEndpoint takes the cluster's away when e is nil.
	SetEndpoint(ctx context.Context, cluster string, e *fleet.Endpoint) error
	// Relays are the hosts that hold the cluster's, as they say of themselves.
	Relays(ctx context.Context, cluster string) ([]etcdfence.NodeInfo, error)
}

// EndpointCertificates issues what endpoints serve TLS with.
type EndpointCertificates interface {
	// IssueFor makes a certificate that is good at all of these addresses.
	IssueFor(ctx context.Context, cluster, name string, addresses []string) (*fleet.TLS, error)
}

// SetEndpoint makes all hosts lead to the cluster, or not any more.
type SetEndpoint struct {
	Endpoint *fleet.Endpoint // nil: not any more
	// Addresses are what a new certificate is to be good for; none: it stays.
	Addresses []string
	Why       string
}

func (a SetEndpoint) String() string {
	if a.Endpoint == nil {
		return "close the endpoint: " + a.Why
	}
	if port := a.Endpoint.ClusterPort; port != 0 {
		return fmt.Sprintf("cluster endpoint at port %d: %s", port, a.Why)
	}
	return fmt.Sprintf("endpoint at ports %d and %d: %s", a.Endpoint.PrimaryPort, a.Endpoint.ReaderPort, a.Why)
}

func (a SetEndpoint) reason() string { return "SetEndpoint" }

// ownEndpoint is the cluster's; nil: it has none.
func (d *decider) ownEndpoint() *fleet.Endpoint {
	if e, ok := d.in.Endpoints[d.in.Cluster.Name]; ok {
		return &e
	}
	return nil
}

// endpointFirst opens the endpoint of a new cluster that was given a port, before its nodes get
// theirs: clients are to connect there. It reports whether the nodes have to wait for it.
func (d *decider) endpointFirst() bool {
	port := d.in.Cluster.Spec.Port
	if !d.in.HoldsEndpoints || port == 0 && !d.hasEndpointPorts() || d.ownEndpoint() != nil || d.in.Cluster.Status.ObservedVersion > 0 || d.hasNodes() {
		return false
	}
	if d.hasEndpointPorts() {
		return d.relayingHosts() > 0 && d.open(0)
	}
	if d.relayingHosts() > 0 && d.freeForEndpoint(port, d.endpointPorts()) {
		return d.open(port)
	}
	if d.clusterMode { // its nodes cannot have the port instead
		d.stall("port %d is not free for the cluster endpoint on every host: choose another port, or omit it to get a free one", port)
	}
	return d.clusterMode
}

// hasNodes reports whether the cluster has a node that is to run.
func (d *decider) hasNodes() bool {
	return slices.ContainsFunc(d.in.Assigned, func(a Assigned) bool { return a.Cluster == d.in.Cluster.Name && a.Goal == fleet.Run })
}

// nodePort is what the nodes are to serve on; 0: any port.
func (d *decider) nodePort() int {
	port := d.in.Cluster.Spec.Port
	if own := d.ownEndpoint(); d.clusterMode || own != nil && (own.PrimaryPort == port || d.hasEndpointPorts()) {
		return 0
	}
	return port
}

// endpoint sees to it that all hosts lead to the cluster. Until all hosts are able to, the cluster is reached at its
// primary.
func (d *decider) endpoint() {
	if !d.in.HoldsEndpoints || d.clusterMode && !d.clusterEndpoint() {
		return
	}
	own := d.ownEndpoint()
	if own != nil && d.nodePort() != 0 {
		d.block("cluster_endpoint is the address of the present primary, and does not follow a failover, because the nodes have port %d: "+
			"run `redoubt cluster update %s --endpoint-ports %d`, and give its clients the new URL", d.nodePort(), d.in.Cluster.Name, own.PrimaryPort)
	}
	switch {
	case own == nil && d.relayingHosts() > 0 && len(d.in.Nodes) > 0:
		d.openOrReport()
	case own == nil:
	case d.standaloneRelay() != "":
		d.pend("relay %s must switch to the cluster protocol", d.standaloneRelay())
	case own.TLS != nil && (d.renewalDue(own.TLS) || !goodFor(own.TLS, d.endpointAddresses())):
		d.act(SetEndpoint{Endpoint: own, Addresses: d.endpointAddresses(), Why: "its certificate is about to expire, or does not cover all hosts"})
	case len(d.endpointAddresses()) > 0 && d.hasDroppedAddress(own.TLS):
		d.act(SetEndpoint{Endpoint: own, Addresses: d.endpointAddresses(), Why: "its certificate has an address that was dropped"})
	case len(d.endpointAddresses()) > 0 && d.stale(own.TLS, d.in.Trust.signer(), d.in.Hosts...):
		d.act(SetEndpoint{Endpoint: own, Addresses: d.endpointAddresses(), Why: otherCertificate})
	case own.At(d.in.Cluster.Spec.EndpointPorts) != *own:
		d.moveEndpoint(own)
	case !d.reached() && !d.wasTold(own) && d.in.Now.Sub(d.servesSince()) < reachPatience:
		d.pend("waiting for all hosts to reach the nodes")
		d.wake(time.Second)
	}
}

// reachPatience is how long a new cluster waits for hosts that do not reach its nodes yet.
const reachPatience = 30 * time.Second

// servesSince is when the first of the present nodes was started.
func (d *decider) servesSince() time.Time {
	since := d.in.Now
	for _, n := range d.in.Nodes {
		if n.Started.Before(since) {
			since = n.Started
		}
	}
	return since
}

// reached reports whether the hosts reach the nodes: a firewall may be between them.
func (d *decider) reached() bool {
	// A filter in front of one host is that host's fault, and primaries avoid it. A node's own address would not follow them.
	if d.hasFilteredNode() {
		return slices.ContainsFunc(d.in.Relays, func(r etcdfence.NodeInfo) bool { return r.Relayed })
	}
	return len(d.in.Relays) > 0 && !slices.ContainsFunc(d.in.Relays, func(r etcdfence.NodeInfo) bool { return !r.Relayed })
}

// wasTold reports whether clients know the endpoint.
func (d *decider) wasTold(own *fleet.Endpoint) bool {
	st := &d.in.Cluster.Status
	moved := d.hasEndpointPorts() && st.ReaderEndpoint.Port != 0
	return moved || st.ClusterEndpoint.Port == own.Port() && (own.ClusterPort == 0 || st.ObservedVersion > 0)
}

// open opens an endpoint, at a port for the primary if one is asked for. It reports whether there are
// ports for it.
func (d *decider) open(port int) bool {
	e := d.newEndpoint(port)
	if e == nil {
		return false
	}
	set := SetEndpoint{Endpoint: e, Why: "it stays the same across failovers and node changes"}
	if d.in.Cluster.Spec.TLSEnabled {
		set.Addresses = d.endpointAddresses()
	}
	d.act(set)
	d.pend("creating the client endpoint")
	return true
}

// openOrReport opens the endpoint of a standalone cluster that has nodes, or reports that the ports have run out.
func (d *decider) openOrReport() {
	opened := d.open(0)
	if opened || !d.hostsAllowEndpoints() {
		return
	}
	if d.in.Cluster.Status.ObservedVersion > 0 {
		// Nothing is left pending, because the cluster serves, and its changes and upgrades must still finish.
		d.block("cluster_endpoint is the address of the present primary, and does not follow a failover, because %s", noEndpointPorts)
		return
	}

	// The API refuses such a cluster, but concurrent creations can all pass its check.
	d.awaitsPorts = true
	d.stall("%s", noEndpointPorts)
	d.pend("creating the client endpoint")
}

// newEndpoint chooses the ports for open; nil: there are too few.
func (d *decider) newEndpoint(port int) *fleet.Endpoint {
	if e := d.requestedEndpoint(); e != nil {
		return e
	}
	others := d.endpointPorts()
	if d.clusterMode {
		if port = cmp.Or(port, cmp.Or(d.freeEndpointPorts(1, others)...)); port == 0 {
			return nil
		}
		return &fleet.Endpoint{Cluster: d.in.Cluster.Name, ClusterPort: port}
	}
	if port != 0 {
		others = append(others, port)
	}
	ports := d.freeEndpointPorts(3, others)
	if ports == nil { // there may be enough without the sentinels'
		ports = d.freeEndpointPorts(2, others)
	}
	if ports == nil {
		return nil
	}
	e := &fleet.Endpoint{Cluster: d.in.Cluster.Name, PrimaryPort: ports[0], ReaderPort: ports[1]}
	if len(ports) > 2 {
		e.SentinelPort = ports[2]
	}
	if port != 0 {
		e.PrimaryPort = port
	}
	return e
}

// relayingHosts counts the hosts that can lead to the cluster; 0 when one of them cannot.
func (d *decider) relayingHosts() (n int) {
	for _, h := range d.in.Hosts {
		if !h.Alive {
			continue
		}
		if h.FirstEndpointPort == 0 {
			return 0
		}
		n++
	}
	return n
}

// endpointPorts are those that all clusters' endpoints have.
func (d *decider) endpointPorts() (all []int) {
	for _, e := range d.in.Endpoints {
		all = append(all, e.Ports()...)
	}
	return all
}

// freeEndpointPorts are ports that are free on every host, the highest ones: nodes take the lowest.
// Half of the ports that a host has for nodes stay theirs, and fewPorts at least. nil: there are not
// so many.
func (d *decider) freeEndpointPorts(n int, others []int) []int {
	first, last := 1, 65535
	for _, h := range d.in.Hosts {
		if h.Alive {
			first, last = max(first, h.FirstEndpointPort), min(last, h.LastEndpointPort)
		}
	}
	others = slices.Clone(others)
	var ports []int
	for port := last; port >= first; port-- {
		if !d.freeForEndpoint(port, others) {
			continue
		}
		others = append(others, port)
		if ports = append(ports, port); len(ports) == n {
			slices.Sort(ports)
			return ports
		}
	}
	return nil
}

// freeForEndpoint reports whether every host can give a port to an endpoint, beside others.
func (d *decider) freeForEndpoint(port int, others []int) bool {
	return !slices.Contains(others, port) && d.spares(port, others) &&
		!slices.ContainsFunc(d.in.Assigned, func(a Assigned) bool { return a.Port == port }) &&
		!slices.ContainsFunc(d.in.Hosts, func(h Host) bool { return h.Alive && (port < h.FirstEndpointPort || port > h.LastEndpointPort) })
}

// fewPorts are so few that a host needs them all for nodes.
const fewPorts = 4

// spares reports whether hosts can do without a port for nodes, when others are endpoints' already.
func (d *decider) spares(port int, others []int) bool {
	return !slices.ContainsFunc(d.in.Hosts, func(h Host) bool {
		own := func(port int) bool { return port >= h.FirstPort && port <= h.LastPort }
		used := 1
		for _, o := range others {
			used += b2i(own(o))
		}
		all := h.LastPort - h.FirstPort + 1
		return h.Alive && own(port) && (2*used > all || all-used < fewPorts)
	})
}

// endpointAddresses are where the endpoint may be reached: at all hosts, and by the names that the
// control plane was given for them.
func (d *decider) endpointAddresses() []string {
	all := append(d.relayAddresses(), strings.Fields(d.in.Policy.FormerAddresses)...)
	if name := d.in.Policy.EndpointAddress; name != "" {
		all = append(all, name)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// hasDroppedAddress ignores the names that a new certificate would have too.
func (d *decider) hasDroppedAddress(t *fleet.TLS) bool {
	return t != nil && slices.ContainsFunc(strings.Fields(d.in.Policy.DroppedAddresses), func(dropped string) bool {
		next := x509.Certificate{DNSNames: append(d.endpointAddresses(), d.in.Cluster.issuer(), d.in.Cluster.Name+"-endpoint")}
		for _, name := range next.DNSNames {
			next.IPAddresses = append(next.IPAddresses, net.ParseIP(name))
		}
		return goodFor(t, []string{dropped}) && next.VerifyHostname(dropped) != nil
	})
}

// relayAddresses are those of the live hosts that hold endpoints.
func (d *decider) relayAddresses() (all []string) {
	for _, h := range d.in.Hosts {
		if h.Alive && h.FirstEndpointPort > 0 {
			all = append(all, h.Address)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// goodFor reports whether a certificate is for all of these addresses.
func goodFor(t *fleet.TLS, addresses []string) bool {
	certs, err := pki.ParseCertificates([]byte(t.Certificate))
	return err == nil && !slices.ContainsFunc(addresses, func(a string) bool { return certs[0].VerifyHostname(a) != nil })
}

// describeEndpoint fills in where clients connect to.
func (d *decider) describeEndpoint() {
	leader := d.in.Shards[d.shards[0]].Leader
	own := d.ownEndpoint()
	d.status.PrimaryPort, d.status.SentinelPort, d.status.EndpointHosts = 0, 0, nil
	if own != nil {
		d.status.PrimaryPort, d.status.SentinelPort = own.PrimaryPort, own.SentinelPort
	}
	if own != nil && own.ClusterPort != 0 {
		d.status.ClusterEndpoint, d.status.ReaderEndpoint = spec.Endpoint{Address: d.endpointAddress(own), Port: own.ClusterPort}, spec.Endpoint{}
		d.status.EndpointHosts = d.endpointHosts()
		return
	}
	if d.awaitsPorts {
		d.status.ClusterEndpoint = spec.Endpoint{}
		return
	}
	// Who was told the port that was asked for, and that the nodes have, goes on with that.
	if own == nil || d.nodePort() != 0 || !d.wasTold(own) && !d.reached() {
		d.status.ReaderEndpoint = spec.Endpoint{}
		if leader != nil {
			if e, ok := endpointOf(leader); ok {
				d.status.ClusterEndpoint = e
			}
		}
		return
	}
	if leader == nil && d.status.ClusterEndpoint == (spec.Endpoint{}) {
		return // it has never served
	}
	address := d.endpointAddress(own)
	d.status.ClusterEndpoint = spec.Endpoint{Address: address, Port: own.PrimaryPort}
	d.status.ReaderEndpoint = spec.Endpoint{Address: address, Port: own.ReaderPort}
	d.status.EndpointHosts = d.endpointHosts()
}

// endpointHosts are the addresses that clients must choose from, unless the hosts share one.
func (d *decider) endpointHosts() []string {
	if d.in.Policy.EndpointAddress != "" {
		return nil
	}
	return d.relayAddresses()
}

// endpointAddress is the name for all hosts, if there is one, or the host that was named before, for
// as long as it is there and is to stay, or one that runs a node of the cluster.
func (d *decider) endpointAddress(own *fleet.Endpoint) string {
	if name := d.in.Policy.EndpointAddress; name != "" {
		return name
	}
	was, runs := d.status.ClusterEndpoint, map[string]bool{}
	grace := map[string]time.Duration{}
	for _, n := range d.shards {
		for _, m := range d.members(n) {
			if runs[m.Host] = runs[m.Host] || m.Goal == fleet.Run; m.node != nil { // the host lives, whatever its agent does
				grace[m.Host] = d.in.Policy.AgentGrace
			}
		}
	}
	var there []Host
	for _, h := range d.in.Hosts {
		running, assigned := runs[h.ID]
		removed := assigned && !running // see fleet.RemoveHost
		gone := !h.Alive && (removed || d.in.Now.Sub(h.Since) >= max(grace[h.ID], d.in.Policy.HostGrace))
		if h.Address == "" || gone || h.Draining || h.Alive && h.FirstEndpointPort == 0 {
			continue
		}
		if (was.Port == own.Port() || d.hasEndpointPorts()) && was.Address == h.Address {
			return was.Address
		}
		there = append(there, h)
	}
	if len(there) == 0 {
		return was.Address
	}
	return slices.MinFunc(there, func(a, b Host) int {
		return cmp.Or(cmp.Compare(b2i(b.Alive), b2i(a.Alive)), cmp.Compare(b2i(runs[b.ID]), b2i(runs[a.ID])), strings.Compare(a.ID, b.ID))
	}).Address
}
