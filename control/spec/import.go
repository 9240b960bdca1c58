package spec

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
)

// Bounds of an import's sources. A cluster of ElastiCache has at most 500 shards.
const (
	maxImportSources = 500
	maxImportURL     = 400
)

// CheckImportSources judges the URLs of the servers that a cluster is to follow. No problem repeats
// a URL, which may hold a password by mistake.
func CheckImportSources(urls []string) Problems {
	var p Problems
	if len(urls) == 0 || len(urls) > maxImportSources {
		p.add("sources", "must be 1 to %d URLs such as redis://host:6379, not %d", maxImportSources, len(urls))
		return p
	}
	for i, text := range urls {
		err := checkImportURL(text)
		if err == nil && slices.Contains(urls[:i], text) {
			err = errors.New("is listed twice")
		}
		p.check(fmt.Sprintf("sources[%d]", i), err)
	}
	return p
}

func checkImportURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || len(text) > maxImportURL || u.Scheme != "redis" && u.Scheme != "rediss" || u.Hostname() == "" {
		return errors.New("must be redis://[user@]host[:port], or rediss:// for TLS")
	}
	if _, has := u.User.Password(); has {
		return errors.New("must not contain the password, because sources are displayed: pass it separately")
	}
	if u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "" {
		return errors.New("must end with the host or port: all databases are imported")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return errors.New("must have a port between 1 and 65535")
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		return CheckImportAddress(ip)
	}
	return nil
}

// ErrImportAddress: the control plane does not connect there, whoever asks.
var ErrImportAddress = errors.New("the control plane does not connect to link-local, multicast or unspecified addresses: use the server's own address")

// cloudLocal are where clouds serve a machine its credentials, beside the link-local ranges.
var cloudLocal = []netip.Prefix{
	netip.MustParsePrefix("fd00:ec2::/32"), netip.MustParsePrefix("fd20:ce::254/128"), netip.MustParsePrefix("100.100.100.200/32"),
	netip.MustParsePrefix("64:ff9b::169.254.0.0/112"), // by NAT64
}

// CheckImportAddress judges an address that the name of a source has come to.
func CheckImportAddress(ip netip.Addr) error {
	ip = ip.WithZone("").Unmap()
	if !ip.IsGlobalUnicast() && !ip.IsLoopback() || slices.ContainsFunc(cloudLocal, func(p netip.Prefix) bool { return p.Contains(ip) }) {
		return fmt.Errorf("%s: %w", ip, ErrImportAddress)
	}
	return nil
}
