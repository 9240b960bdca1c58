package operator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/placement"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/rollout"
	"github.com/redoubtdb/redoubt/server/roster"
)

// departure is what the drain or removal of a server is decided from.
type departure struct {
	server   roster.Machine
	survey   roster.Survey
	fleet    fleet.Overview
	clusters map[string]wire.Resource[spec.Cluster] // without those that are being deleted
	nodes    map[string]etcdfence.NodeInfo          // the registered ones of the server's shards
	key      string                                 // the installation's master key, as --encryption-key takes it
}

// departingNode is a node of that server.
type departingNode struct {
	fleet.Assignment
	last      bool  // it runs, and no other node of its shard does
	successor bool  // another node of its shard is starting
	noRoom    error // why no server can take its replacement
}

func (n departingNode) stranded() bool { return n.last && !n.successor && n.noRoom != nil }

// stays reports whether a host can be relied on after the departure.
func (d departure) stays(host string) bool {
	m, isServer := d.survey.ByName(host)
	_, registered := d.fleet.Hosts[host]
	return host != d.server.Name && registered && (!isServer || d.survey.Up(m) && !m.Removing)
}

// doubtful names a server that has not answered although its agent is registered, if any node depends on the decision.
func (d departure) doubtful() string {
	for _, m := range d.survey.Machines {
		if _, registered := d.fleet.Hosts[m.Name]; registered && !d.survey.Up(m) && len(d.fleet.Assigned[d.server.Name]) > 0 {
			return m.Name
		}
	}
	return ""
}

func (d departure) serves(name string) bool {
	n, registered := d.nodes[name]
	return registered && n.Role != etcdfence.RoleLoading
}

// plan places a replacement for each node, as the control plane will. That has no order among clusters, so last nodes
// get the room that the others leave.
func (d departure) plan() (all []departingNode) {
	var hosts []placement.Host
	for id, h := range d.fleet.Hosts {
		hosts = append(hosts, placement.Host{Host: h, Usable: d.stays(id)})
	}
	room := placement.NewFleet(slices.DeleteFunc(hosts, func(h placement.Host) bool { return h.ID == d.server.Name }))
	for _, e := range d.fleet.Endpoints {
		room.Reserve(e.Ports()...)
	}
	for host, assigned := range d.fleet.Assigned {
		for _, a := range assigned {
			room.Take(host, a)
		}
	}
	own := d.fleet.Assigned[d.server.Name]
	for _, last := range []bool{false, true} {
		for _, name := range slices.Sorted(maps.Keys(own)) {
			c, live := d.clusters[own[name].Cluster]
			n, peers := d.examine(own[name])
			if !live || n.Goal != fleet.Run || n.last != last {
				continue
			}
			if peers <= c.Spec.NumReplicasPerShard { // otherwise it has its replacement
				var at placement.Choice
				at, n.noRoom = room.Place(placement.Request{Cluster: n.Cluster, Shard: n.Shard, Engine: n.Engine, Memory: n.Memory, AZs: c.Spec.AvailabilityZones})
				room.Take(at.Host, fleet.Assignment{Cluster: n.Cluster, Shard: n.Shard, Memory: n.Memory, Port: at.Port})
			}
			all = append(all, n)
		}
	}
	return all
}

// examine also counts the shard's nodes on hosts that stay.
func (d departure) examine(a fleet.Assignment) (n departingNode, peers int) {
	n = departingNode{Assignment: a, last: d.survey.Up(d.server) && (d.serves(a.Node) || d.nodes[a.Node].KeptWrites)}
	for host, assigned := range d.fleet.Assigned {
		for _, o := range assigned {
			if o.Cluster != a.Cluster || o.Shard != a.Shard || o.Goal != fleet.Run || !d.stays(host) {
				continue
			}
			if !d.fleet.Hosts[host].Draining { // otherwise it leaves too, and replaces no node
				peers++
			}
			n.last = n.last && !d.serves(o.Node)
			n.successor = n.successor || d.fleet.Statuses[host][o.Node].State != fleet.Failed
		}
	}
	return n, peers
}

// checkRoom refuses a removal that would leave a shard without a running node.
func (d departure) checkRoom() error {
	for _, n := range d.plan() {
		if n.stranded() {
			return roster.Refusef("server %s runs the last node of shard %d of cluster %s, and no other server has room for it: %v.\n"+
				"Join a server or free memory first. With --force, the shard is unavailable until there is room", d.server.Name, n.Shard, n.Cluster, n.noRoom)
		}
	}
	return nil
}

// checkSuccessors returns an error until each running shard of the server also runs elsewhere.
func (d departure) checkSuccessors() error {
	for _, n := range d.plan() {
		if n.last {
			return fmt.Errorf("waiting for a node on another server to load shard %d of cluster %s: %s", n.Shard, n.Cluster,
				cmp.Or(rollout.StatusOf(d.clusters[n.Cluster]).Reason, n.Node+" serves until then"))
		}
	}
	return nil
}

func (d departure) describeRemoval(force bool) (effects []string) {
	name := d.server.Name
	if d.survey.Up(d.server) {
		effects = append(effects, fmt.Sprintf("Server %s hands over its primaries, closes its clients' connections, and deletes its data and keys.", name))
		if path, isFile := strings.CutPrefix(d.key, "file:"); isFile {
			effects = append(effects, fmt.Sprintf("Its copy of the master key, %s, is deleted too, unless that file is outside its data directory or shared with another server.", path))
		}
	} else {
		effects = append(effects, fmt.Sprintf("Server %s is down, so its data and keys stay on its disk.", name))
	}
	for _, n := range d.plan() {
		fate := "is replaced on another server"
		switch {
		case n.stranded():
			fate = "is its shard's last, and no server has room for it. The shard is unavailable until one has"
		case n.last && force:
			fate = "is its shard's last. It stops within a minute, even if no other node has loaded the data"
		case n.last:
			fate = "is its shard's last. It serves until a node on another server has loaded the data"
		case n.noRoom != nil:
			fate = "is not replaced until another server can take it"
		}
		effects = append(effects, fmt.Sprintf("Node %s of cluster %s %s.", n.Node, n.Cluster, fate))
	}
	for _, cluster := range slices.Sorted(maps.Keys(d.clusters)) {
		if rollout.StatusOf(d.clusters[cluster]).ClusterEndpoint.Address == d.server.Address {
			effects = append(effects, fmt.Sprintf("The URL of cluster %s names this server, and stops working. `redoubt cluster connection %[1]s` then prints a new one.", cluster))
		}
	}
	if len(d.survey.Machines) == roster.Voters {
		effects = append(effects, "Two servers remain. Until a third joins, the failure of one can stop all writes.")
	}
	return append(effects, fmt.Sprintf("All join tokens are revoked. A removal cannot be undone: %s can only join again as a new server.", name))
}

func (d departure) describeDrain() (effects []string) {
	for _, n := range d.plan() {
		fate := "moves to another server"
		if n.noRoom != nil {
			fate = "stays until another server can take it: " + n.noRoom.Error()
		}
		effects = append(effects, fmt.Sprintf("Node %s of cluster %s %s.", n.Node, n.Cluster, fate))
	}
	return append(effects, fmt.Sprintf("Server %s gets no new nodes until you run `redoubt server undrain %[1]s`.", d.server.Name))
}
