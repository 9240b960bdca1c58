package endpoint

import (
	"crypto/tls"
	"net"
	"strconv"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/relay/sentinel"
)

// tell answers as a Redis Sentinel does, if there is a port for it.
func (c *held) tell() error {
	if c.cluster.SentinelPort == 0 {
		return nil
	}
	ln, err := c.listen(c.cluster.SentinelPort)
	if err != nil {
		return err
	}
	cfg := sentinel.Config{
		Name: c.cluster.Name, NodeID: c.h.cfg.ID, Cluster: (*told)(c), Listener: ln,
		Plain: c.tls.Load() == nil, Version: buildinfo.RedisVersion, Handshake: handshakeFor, Logger: c.log,
	}
	if !cfg.Plain {
		cfg.TLS = func() *tls.Config { return c.tls.Load() }
	}
	c.tells.Store(sentinel.Start(cfg))
	return nil
}

// sentinelAt is where others are told that the sentinel is; "": nowhere.
func (c *held) sentinelAt() string {
	if c.cluster.SentinelPort == 0 {
		return ""
	}
	return net.JoinHostPort(c.h.cfg.Address, strconv.Itoa(c.cluster.SentinelPort))
}

// told is what the sentinel tells: the cluster's nodes, and the hosts as sentinels.
type told held

// View implements sentinel.Cluster.
func (t *told) View() sentinel.View {
	c := (*held)(t)
	var v sentinel.View
	for _, i := range c.known() {
		v.Nodes = append(v.Nodes, sentinel.Node{ID: i.ID, Address: i.Address, TLSAddress: i.TLSAddress, Replica: i.Role == "replica", Applied: i.Applied})
	}
	if all := c.relays.Load(); all != nil {
		for _, i := range *all {
			v.Nodes = append(v.Nodes, sentinel.Node{ID: i.ID, Sentinel: i.Sentinel})
		}
	}
	if l := c.leader(); l != nil {
		v.Primary, v.Epoch = &sentinel.Node{ID: l.NodeID, Address: l.Address, TLSAddress: l.TLSAddress}, l.Epoch
	} else {
		v.Vacant = c.who.Leader() == nil
	}
	return v
}

// Died implements sentinel.Cluster.
func (t *told) Died(p *sentinel.Node) bool { return sentinel.Refuses(p.Address) }

// leader is nil when nobody leads, or when this process has lost touch with who does.
func (c *held) leader() *etcdfence.Leader {
	if l := c.who.Leader(); l != nil && c.shard.Heard(l) {
		return l
	}
	return nil
}
