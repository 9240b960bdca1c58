package node

import (
	"net"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node/server"
)

// listen opens what the configuration names.
func (c *Config) listen() (server.Listeners, error) {
	if c.TLS.Listen == "" {
		return server.Listen(c.Listen, "", nil)
	}
	files, err := tlsfiles.Keep(c.TLS.Files, c.TLS.LookEvery, c.Logger.With("node", c.NodeID))
	if err != nil {
		return server.Listeners{}, err
	}
	return server.Listen(c.Listen, c.TLS.Listen, files)
}

func splitAddress(a string) (host, port string) {
	host, port, err := net.SplitHostPort(a)
	if err != nil {
		return a, "0"
	}
	return host, port
}

// port is that of an address, 0 for "".
func port(address string) int {
	_, text := splitAddress(address)
	n, _ := strconv.Atoi(text)
	return n
}

// bind is the address that clients are accepted on, without a port.
func bind(l server.Listeners) string {
	host, _ := splitAddress(firstOf(l.Addr(), l.TLSAddr()))
	return host
}

// addresses are what others are told of a node. When it serves TLS alone, both
// are the same.
type addresses struct {
	any string // where clients reach it
	tls string // where they reach it over TLS; "": nowhere
}

// announced decides what others are told, given where the node listens.
func (c *Config) announced(plain, tls string) addresses {
	switch {
	case tls == "":
		return addresses{any: firstOf(c.Announce, plain)}
	case plain == "":
		at := firstOf(c.TLS.Announce, c.Announce, tls)
		return addresses{any: at, tls: at}
	}
	a := addresses{any: firstOf(c.Announce, plain), tls: firstOf(c.TLS.Announce, tls)}
	if c.TLS.Announce == "" && c.Announce != "" {
		host, _ := splitAddress(c.Announce)
		_, port := splitAddress(tls)
		a.tls = net.JoinHostPort(host, port)
	}
	return a
}

func firstOf(all ...string) string {
	for _, s := range all {
		if s != "" {
			return s
		}
	}
	return ""
}

// primaryAddress is where the primary is, as a replica's "host port"; "" when there is
// none.
func (n *Node) primaryAddress() string {
	l := n.leader.Leader()
	if l == nil {
		return ""
	}
	host, port := splitAddress(l.Address)
	return host + " " + port
}
