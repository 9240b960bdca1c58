package connect

import (
	"log/slog"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
)

// WarnPlaintextEtcd logs a warning if traffic to etcd leaves this machine unencrypted.
func (c *Options) WarnPlaintextEtcd(log *slog.Logger) {
	if members := RemotePlaintext(c.Etcd, LocalAddresses()); len(members) > 0 {
		log.Warn("the connection to a remote etcd does not use TLS, so anyone on that network can read and modify its data: "+
			"use https:// URLs with --etcd-ca, --etcd-cert and --etcd-key", "etcd", strings.Join(members, ","))
	}
}

// RemotePlaintext returns the URLs without TLS whose host is neither loopback nor in own. It resolves no names:
// startup must not wait for DNS, and a name may later point to another machine.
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

// LocalAddresses returns this machine's host name and IP addresses, where available.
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
