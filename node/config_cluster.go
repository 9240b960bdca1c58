package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// clusterMode reports whether any port of the node speaks the cluster protocol.
func (c *Config) clusterMode() bool { return c.ClusterEnabled || c.hasClusterPort() }

// hasClusterPort reports whether the cluster protocol is served alongside the node's standalone ports.
func (c *Config) hasClusterPort() bool { return c.ClusterListen != "" || c.ClusterTLSListen != "" }

// checkCluster is Check for cluster mode.
func (c *Config) checkCluster() error {
	switch {
	case c.ClusterEnabled && c.hasClusterPort():
		return errors.New("cluster-enabled makes the node's own ports cluster ports; remove cluster-listen and cluster-tls-listen, or remove cluster-enabled to keep a standalone port")
	case c.ClusterEnabled && c.SentinelListen != "":
		return errors.New("sentinel-listen sends clients to the node's own ports, which cluster-enabled makes cluster ports; use cluster-listen to serve both kinds of clients")
	case c.hasClusterPort() && c.Shard != 0:
		return errors.New("cluster-listen and cluster-tls-listen are for a cluster with one shard; start the nodes of other shards with cluster-enabled")
	case c.ClusterEndpointListen != "" && !c.clusterMode():
		return errors.New("cluster-endpoint-listen needs cluster-enabled or cluster-listen")
	case c.ShardEtcd != "" && !c.ClusterEnabled:
		return errors.New("shard-etcd needs cluster-enabled")
	case c.ClusterTLSListen != "" && c.TLS.Listen == "":
		return errors.New("cluster-tls-listen needs tls-port and its certificate")
	}
	return nil
}

// listenForCluster adds the cluster ports to the node's own. It closes all of them if it fails.
func (c *Config) listenForCluster(own server.Listeners) (server.Listeners, error) {
	listen := net.Listen
	if c.Network != nil {
		listen = c.Network.Listen
	}
	own.Cluster = c.ClusterEnabled
	for _, p := range []struct {
		setting, address string
		listener         *net.Listener
	}{{"cluster-listen", c.ClusterListen, &own.ClusterPlain}, {"cluster-tls-listen", c.ClusterTLSListen, &own.ClusterTLS}} {
		if p.address == "" {
			continue
		}
		ln, err := listen("tcp", p.address)
		if err != nil {
			return server.Listeners{}, errors.Join(fmt.Errorf("%s: %w", p.setting, err), own.Close())
		}
		*p.listener = ln
	}
	return own, nil
}

// ClusterAddr is the address at which the node serves the cluster protocol without TLS, or "".
func (n *Node) ClusterAddr() string { return n.listening.ClusterAddr() }

// ClusterTLSAddr is the address at which the node serves the cluster protocol over TLS, or "".
func (n *Node) ClusterTLSAddr() string { return n.listening.ClusterTLSAddr() }

// clusterEndpoint is where cluster clients are told to reach the node. It is zero if the node is not in
// cluster mode. CONFIG SET can change it, and then calls settings.endpointChanged.
func (n *Node) clusterEndpoint() cluster.Endpoint {
	if !n.cfg.clusterMode() {
		return cluster.Endpoint{}
	}
	plain, tls := n.ClusterAddr(), n.ClusterTLSAddr()
	host, _ := splitAddress(firstOf(n.cfg.Announce, n.cfg.TLS.Announce, plain, tls))
	if n.cfg.ClusterEnabled && plain != "" {
		plain = n.announce.any
	}
	if n.cfg.ClusterEnabled {
		tls = n.announce.tls
	}
	set := n.settings.announced.Load()
	at := cluster.Endpoint{IP: cmp.Or(set.IP, host)}
	at.Hostname = cmp.Or(set.Hostname, nameInDomain(at.IP, n.cfg.ClusterAnnounceDomain))
	if plain != "" {
		at.Port = cmp.Or(set.Port, port(plain))
	}
	if tls != "" {
		at.TLSPort = cmp.Or(set.TLSPort, port(tls))
	}
	return at
}

// nameInDomain is the host name of an IP address in the form that Kubernetes gives to pods, such as 10-0-1-17.domain.
// It is "" without a domain or an IP address.
func nameInDomain(ip, domain string) string {
	if domain == "" || net.ParseIP(ip) == nil {
		return ""
	}
	return strings.NewReplacer(".", "-", ":", "-").Replace(ip) + "." + domain
}

// standalonePort names a setting that lets a node in cluster mode serve standalone clients, or returns "".
func (c *Config) standalonePort() string {
	switch {
	case c.ClusterListen != "":
		return "cluster-listen"
	case c.ClusterTLSListen != "":
		return "cluster-tls-listen"
	case c.PrimaryListen != "":
		return "primary-listen"
	case c.ReaderListen != "":
		return "reader-listen"
	case c.SentinelListen != "":
		return "sentinel-listen"
	}
	return ""
}
