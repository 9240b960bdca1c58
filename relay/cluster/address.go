package cluster

import (
	"cmp"
	"net/netip"
	"strconv"
)

// EndpointType is cluster-preferred-endpoint-type: how clients are told to reach a node.
type EndpointType string

// The endpoint types.
const (
	ByIP       EndpointType = "ip"
	ByHostname EndpointType = "hostname"
	// ByUnknown tells a client to use the host that it has connected to.
	ByUnknown EndpointType = "unknown-endpoint"
)

// Client is what decides which addresses a client is told.
type Client struct {
	TLS    bool
	Local  string // the host:port that it has connected to
	Prefer EndpointType
}

// ip replaces a wildcard address, which no client can connect to, with the one that this client has used.
func (c Client) ip(e Endpoint) string {
	announced, _ := netip.ParseAddr(e.IP) // it may be a host name
	local, err := netip.ParseAddrPort(c.Local)
	if err != nil || e.IP != "" && !announced.IsUnspecified() {
		return e.IP
	}
	return local.Addr().String()
}

func (c Client) host(e Endpoint) string {
	switch {
	case c.Prefer == ByUnknown:
		return ""
	case c.Prefer == ByHostname && e.Hostname != "":
		return e.Hostname
	}
	return c.ip(e)
}

func (c Client) port(e Endpoint) int {
	if c.TLS {
		return cmp.Or(e.TLSPort, e.Port)
	}
	return cmp.Or(e.Port, e.TLSPort)
}

// Moved returns the error that redirects the client to a node. As in Redis, an IPv6 address has no brackets.
func (c Client) Moved(slot int, to *Node) string {
	return "MOVED " + strconv.Itoa(slot) + " " + c.host(to.Endpoint) + ":" + strconv.Itoa(c.port(to.Endpoint))
}
