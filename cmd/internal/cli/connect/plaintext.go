package connect

import (
	"log/slog"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
)

// WarnPlaintextEtcd says so when what is written to etcd crosses a network as it is.
func (c *Options) WarnPlaintextEtcd(log *slog.Logger) {
	if members := RemotePlaintext(c.Etcd, LocalAddresses()); len(members) > 0 {
		log.Warn("the connection to a remote etcd does not use TLS, so anyone on that network can read and modify its data: "+
			"use https:// URLs with --etcd-ca, --etcd-cert and --etcd-key", "etcd", strings.Join(members, ","))
	}
}

// RemotePlaintext are those of etcd's URLs without TLS whose host is neither loopback nor one of
// own. Names are not looked up: a start must not wait for DNS, and a name may come to mean another machine.
func RemotePlaintext(members, own []string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(member string) bool {
		u, err := url.Parse(member)
		if err != nil || u.Scheme != "http" {
			return true
		}
		host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
		if ip := net.ParseIP(host); ip != nil {
			return ip.IsLoopback() || ip.IsUnspecified() || slices.Contains(own, ip.String())
		}
		return host == "" || host == "localhost" || strings.HasSuffix(host, ".localhost") || slices.Contains(own, host)
	})
}

// LocalAddresses are this machine's name and IP addresses, as far as it tells them.
func LocalAddresses() []string {
	var own []string
	if name, err := os.Hostname(); err == nil {
		own = append(own, strings.ToLower(name))
	}
	addresses, _ := net.InterfaceAddrs() // without them there is a warning too many
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok {
			own = append(own, n.IP.String())
		}
	}
	return own
}
