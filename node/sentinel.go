package node

import (
	"crypto/tls"
	"fmt"
	"net"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/relay/sentinel"
)

// sentinelClients is how many clients may ask the sentinel at the same time. The limit on open
// files has room for so many fewer of the node's own.
func (c *Config) sentinelClients() int64 {
	if c.SentinelListen == "" {
		return 0
	}
	return min(4096, mostClients()/8)
}

// startSentinel answers clients that look for the primary, if the configuration says where.
func (n *Node) startSentinel() error {
	if n.cfg.SentinelListen == "" {
		return nil
	}
	listen := net.Listen
	if n.cfg.Network != nil {
		listen = n.cfg.Network.Listen
	}
	ln, err := listen("tcp", n.cfg.SentinelListen)
	if err != nil {
		return err
	}
	n.sentinelAt = n.cfg.announcedSentinel(ln.Addr().(*net.TCPAddr), n.announce.any)
	cfg := sentinel.Config{
		Name: n.cfg.Cluster, NodeID: n.cfg.NodeID, Cluster: (*sentinelView)(n),
		Listener: ln, Plain: n.listening.Plain != nil, Handshake: n.cfg.TLS.Handshake,
		Lease: n.cfg.LeaseTTL, Version: buildinfo.RedisVersion, MaxClients: int(n.cfg.sentinelClients()), Logger: n.log,
	}
	if n.listening.Files != nil {
		cfg.TLS = func() *tls.Config { return n.listening.Files.Config() }
	}
	n.sentinel = sentinel.Start(cfg)
	return nil
}

// announcedSentinel decides where others are told that the sentinel is: on the host that the node
// announces, unless it was only told to listen on one address.
func (c *Config) announcedSentinel(at *net.TCPAddr, node string) string {
	if c.Announce == "" && c.TLS.Announce == "" && !at.IP.IsUnspecified() {
		return at.String()
	}
	host, _ := splitAddress(node)
	return net.JoinHostPort(host, fmt.Sprint(at.Port))
}

// SentinelAddr is where the node answers as a Redis Sentinel does; "": nowhere.
func (n *Node) SentinelAddr() string {
	if n.sentinel == nil {
		return ""
	}
	return n.sentinel.Addr()
}

// sentinelView is what the sentinel asks a node.
type sentinelView Node

// View implements sentinel.Cluster.
func (s *sentinelView) View() sentinel.View {
	n := (*Node)(s)
	v := sentinel.View{Nodes: []sentinel.Node{asSentinelNode(n.describe())}}
	for _, p := range n.replicas() {
		v.Nodes = append(v.Nodes, asSentinelNode(p))
	}
	if l := n.presentLeader(); l != nil {
		v.Primary, v.Epoch = &sentinel.Node{ID: l.NodeID, Address: l.Address, TLSAddress: l.TLSAddress}, l.Epoch
	} else {
		v.Vacant = n.expectsLeader()
	}
	return v
}

// Died implements sentinel.Cluster. That a primary cannot be reached from here proves nothing: its
// address is for clients.
func (s *sentinelView) Died(p *sentinel.Node) bool {
	return p.ID != s.cfg.NodeID && sentinel.RefusesOn(s.cfg.dialer().DialContext, p.Address)
}

func asSentinelNode(i etcdfence.NodeInfo) sentinel.Node {
	return sentinel.Node{ID: i.ID, Address: i.Address, TLSAddress: i.TLSAddress, Sentinel: i.Sentinel, Replica: i.Role == RoleReplica.String(), Applied: i.Applied}
}

// handsOver tells whether this node is the primary and about to let go of the shard.
func (n *Node) handsOver() bool { return n.leading.Load() != nil && n.server.Moving() }

// expectsLeader tells whether presentLeader will soon be somebody: nobody leads, or who has won the
// shard is not known to have begun.
func (n *Node) expectsLeader() bool {
	switch l := n.leader.Leader(); {
	case l == nil, n.handsOver():
		return true
	case l.NodeID == n.cfg.NodeID:
		return n.leading.Load() == nil
	default:
		return l.Epoch > n.opened.Load()
	}
}

// presentLeader is who leads the shard; nil when that is nobody, or when this node cannot tell.
func (n *Node) presentLeader() *etcdfence.Leader {
	l, p := n.leader.Leader(), n.leading.Load()
	switch {
	case l == nil, n.handsOver():
		return nil
	case p != nil && p.Valid():
		return l
	case p != nil, l.NodeID == n.cfg.NodeID: // its lease is over, or was that of a process before this one
		return nil
	case !n.shard.Heard(l):
		return nil
	}
	return l
}
