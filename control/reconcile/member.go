package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Roles as nodes say them.
const (
	rolePrimary = "primary"
	roleReplica = "replica"
	roleLoading = "loading"
)

// class is what is to become of a member; see the package comment.
type class int

const (
	staying class = iota
	leaving
	broken
	lost
)

// member is one assigned node of a shard with all that is known of it.
type member struct {
	Assigned
	host     *Host // nil: not known any more
	az       string
	node     *etcdfence.NodeInfo // nil: not registered
	leader   bool
	class    class
	unfit    bool   // it is leaving an unfit host
	why      string // it is leaving, broken or lost
	outdated string // what of it is not as asked; "" if all is
}

func (m *member) alive() bool { return m.host != nil && m.host.Alive }

// current reports whether the agent has carried out the assignment as it stands and
// the process that is registered is the one that it started.
func (m *member) current() bool {
	s := m.Status
	return s != nil && s.Generation >= m.Generation && s.State == fleet.Running &&
		m.node != nil && !m.node.Started.Before(s.Started.Add(-clockStep))
}

// clockStep is how much earlier than its agent believes a process may say that it
// began.
const clockStep = time.Second

// serving reports whether clients are served: stopping it takes something away.
func (m *member) serving() bool {
	return m.node != nil && (m.node.Role == rolePrimary || m.node.Role == roleReplica)
}

// keepsWrites reports whether it is a deposed primary that serves nothing, but still has its data.
func (m *member) keepsWrites() bool { return m.node != nil && m.node.KeptWrites }

// role is what a node is to clients: etcd's leader key says who the primary is, and what
// nodes say of themselves follows it a moment later.
func (m *member) role() string {
	switch {
	case m.node == nil:
		return ""
	case !m.serving():
		return m.node.Role
	case m.leader:
		return rolePrimary
	}
	return roleReplica
}

// ready reports whether it is as assigned, follows the log and has built its search indexes.
func (m *member) ready(tail, lag uint64) bool {
	if m.Goal != fleet.Run || !m.current() || !m.serving() {
		return false
	}
	return m.leader || m.node.Role == roleReplica && !m.node.Indexing && m.node.Applied+lag >= tail
}

// number is the last part of a node's name.
func (m *member) number() int {
	n, _ := nodeNumber(m.Node)
	return n
}

// nodeName is a node's name: cluster, shard counted from 1, number.
func nodeName(cluster string, shard, number int) string {
	return fmt.Sprintf("%s-%04d-%03d", cluster, shard+1, number)
}

func nodeNumber(name string) (int, bool) {
	n, err := strconv.Atoi(name[strings.LastIndexByte(name, '-')+1:])
	return n, err == nil
}

// index prepares the lookups of members.
func (d *decider) index() {
	d.hosts, d.nodes, d.assigned = map[string]*Host{}, map[string]*etcdfence.NodeInfo{}, map[int][]Assigned{}
	for i := range d.in.Hosts {
		d.hosts[d.in.Hosts[i].ID] = &d.in.Hosts[i]
	}
	for i := range d.in.Nodes {
		d.nodes[d.in.Nodes[i].ID] = &d.in.Nodes[i]
	}
	for _, a := range d.in.Assigned {
		if a.Cluster == d.in.Cluster.Name {
			d.assigned[a.Shard] = append(d.assigned[a.Shard], a)
		}
	}
}

// members are the nodes of a shard, by number.
func (d *decider) members(shard int) []*member {
	st := d.in.Shards[shard]
	var out []*member
	for _, a := range d.assigned[shard] {
		m := &member{Assigned: a, host: d.hosts[a.Host], node: d.nodes[a.Node]}
		m.leader = st.Leader != nil && st.Leader.NodeID == a.Node
		switch {
		case m.host != nil && m.host.AZ != "":
			m.az = m.host.AZ
		case m.node != nil:
			m.az = m.node.AZ
		default:
			m.az = d.zoneInStatus(a.Node)
		}
		out = append(out, m)
	}
	slices.SortFunc(out, func(a, b *member) int {
		return cmp.Or(cmp.Compare(a.number(), b.number()), strings.Compare(a.Node, b.Node))
	})
	return out
}

func (d *decider) zoneInStatus(node string) string {
	for _, s := range d.in.Cluster.Status.Shards {
		for _, n := range s.Nodes {
			if n.Name == node {
				return n.AvailabilityZone
			}
		}
	}
	return ""
}

// outdatedBy says what of a node is not as asked; "" if all is.
func (d *decider) outdatedBy(m *member, memory bytesize.Size) string {
	c := &d.in.Cluster.Spec
	switch {
	case m.Engine != d.engine:
		return fmt.Sprintf("engine %s instead of %s", d.engine, m.Engine)
	case m.ClusterMode != d.clusterMode:
		return "cluster mode"
	case m.Memory != memory:
		return fmt.Sprintf("%v of memory instead of %v", memory, m.Memory)
	case d.nodePort() != 0 && m.Port != d.nodePort():
		return fmt.Sprintf("port %d instead of %d", c.Port, m.Port)
	case m.Parameters[keysFlag] != d.in.AtStart[keysFlag], m.Parameters[sealSnapshotsFlag] != d.in.AtStart[sealSnapshotsFlag]:
		return "the cluster's encryption"
	case !maps.Equal(m.Parameters, d.atStart(memory)):
		return "parameters that require a restart"
	case c.TLSEnabled != (m.TLS != nil):
		return "TLS"
	case d.ownUser(m.Assignment, m.Host) != (m.Etcd != nil):
		return "a different etcd user"
	case d.owesRestart(m):
		return "a restart"
	}
	return ""
}

// expiring reports whether a certificate is to be renewed. One that cannot be read counts
// as that.
func expiring(t *fleet.TLS, now time.Time) bool {
	if t == nil {
		return false
	}
	certs, err := pki.ParseCertificates([]byte(t.Certificate))
	return err != nil || now.After(pki.Renewal(certs[0]))
}

// stopped reports whether nothing is left of a node that was to stop.
func (m *member) stopped() bool {
	return m.Goal == fleet.Stop && m.Status != nil && m.Status.State == fleet.Stopped && m.Status.Generation >= m.Generation
}

// lost reports whether a member was given up with its host. Its assignment stays, so
// that the host stops it if it ever comes back.
func (m *member) lost() bool { return m.Goal == fleet.Stop && m.node == nil && !m.alive() }
