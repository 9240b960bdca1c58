package node

import (
	"context"

	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay"
)

// startClusterEndpoint serves the cluster endpoint, if there is one. The nodes of a host share that port, and the one
// that accepts a client serves it, so the address works for as long as any of them runs.
func (n *Node) startClusterEndpoint() error {
	if n.cfg.ClusterEndpointListen == "" {
		return nil
	}
	ln, err := n.cfg.listenShared(n.cfg.ClusterEndpointListen)
	if err != nil {
		return err
	}
	cfg := n.relaying(ln, false, func(context.Context) (relay.Target, error) { return relay.Target{Here: true}, nil })
	cfg.Serve = func(_ *relay.Relay, c *relay.Client) {
		n.server.Serve(c.Conn, server.Arrival{Cluster: true, Early: c.Early})
	}
	cfg.Handshake = n.server.Handshake
	n.relays = append(n.relays, relay.Start(cfg))
	return nil
}

// refusesClusterClient returns why a relay's cluster endpoint may not bring a client to this node, or "". A relay
// must not let a client in that the node's own ports would refuse.
func (n *Node) refusesClusterClient(overTLS bool) string {
	switch {
	case !n.cfg.clusterMode():
		return "this node is not in cluster mode"
	case !overTLS && n.ClusterAddr() == "":
		return "this node serves cluster clients only over TLS"
	case overTLS && n.ClusterTLSAddr() == "":
		return "this node does not serve cluster clients over TLS"
	case overTLS && n.settings.requiresCertificates():
		return "this node requires client certificates, which a relay does not verify"
	}
	return ""
}
