package lookup

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/hedge"
)

// nextAddressAfter is how long an address may be silent before the next one is tried too, as in RFC 8305.
const nextAddressAfter = 250 * time.Millisecond

// Dialer is a net.Dialer whose Timeout starts after the lookup. The zero value has no limit.
type Dialer struct {
	Timeout   time.Duration // for a connection to any of the addresses, and again for a TLS handshake
	KeepAlive time.Duration
	Resolver  *Resolver // nil: System
}

// DialContext is as net.Dialer.DialContext.
func (d Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	tcp := net.Dialer{Timeout: d.Timeout, KeepAlive: d.KeepAlive}
	host, port, err := net.SplitHostPort(address)
	if err != nil || network != "tcp" || isAddress(host) {
		return tcp.DialContext(ctx, network, address)
	}
	found, err := cmp.Or(d.Resolver, System).LookupHost(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}

	ctx, cancel := d.limit(ctx)
	defer cancel()
	return dialAny(ctx, otherFamilySecond(found), func(ctx context.Context, ip string) (net.Conn, error) {
		return tcp.DialContext(ctx, network, net.JoinHostPort(ip, port))
	})
}

// DialTLS is as tls.Dialer.DialContext.
func (d Dialer) DialTLS(ctx context.Context, network, address string, config *tls.Config) (net.Conn, error) {
	nc, err := d.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address) // the dial has accepted it
	}

	ctx, cancel := d.limit(ctx)
	defer cancel()
	conn := tls.Client(nc, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		nc.Close()
		return nil, err
	}
	return conn, nil
}

func (d Dialer) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if d.Timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, d.Timeout)
}

// dialAny returns the first connection, or the error of the first address. It tries the next address when one fails or
// is silent.
func dialAny(ctx context.Context, ips []string, dial func(ctx context.Context, ip string) (net.Conn, error)) (net.Conn, error) {
	var taken atomic.Int64
	failures := make([]error, len(ips))
	plan := hedge.Plan[net.Conn]{After: nextAddressAfter, Every: nextAddressAfter, Discard: func(nc net.Conn) { nc.Close() }}
	nc, err := plan.First(ctx, func(ctx context.Context, _ int) (net.Conn, error) {
		for i := int(taken.Add(1)) - 1; i < len(ips); i = int(taken.Add(1)) - 1 {
			nc, err := dial(ctx, ips[i])
			if err == nil {
				return nc, nil
			}
			failures[i] = err
		}
		return nil, &net.AddrError{Err: "no address is left"}
	})
	if err != nil {
		return nil, cmp.Or(append(failures, err)...)
	}
	return nc, nil
}

// otherFamilySecond moves an address forward, so that a broken route for IPv6 or IPv4 delays a connection only once.
func otherFamilySecond(ips []string) []string {
	other := slices.IndexFunc(ips, func(ip string) bool { return strings.Contains(ip, ":") != strings.Contains(ips[0], ":") })
	if other < 0 {
		return ips
	}
	return slices.Concat(ips[:1], ips[other:other+1], ips[1:other], ips[other+1:])
}
