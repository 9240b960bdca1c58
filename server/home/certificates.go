package home

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// Certificate files. A certificate and its key share a file, so that they change together.
const (
	CA          = "ca.pem"
	CAKey       = "tls/ca-key.pem"
	PeerCA      = "tls/peer-ca.pem"
	ServerCert  = "tls/server.pem"  // etcd's client port and the API
	PeerCert    = "tls/peer.pem"    // raft and the servers' own port; its name is the machine's ID
	ControlCert = "tls/control.pem" // etcd client with all rights
	HostCert    = "tls/host.pem"    // etcd client of the agent and relay
)

// Authority is a CA in PEM.
type Authority struct {
	Cert string `json:"cert"`
	Key  string `json:"key"`
}

// Parse returns the CA.
func (a Authority) Parse() (*pki.Authority, error) {
	return pki.ParseAuthority([]byte(a.Cert), []byte(a.Key))
}

// Authorities are an installation's CAs. Nodes have certificates from Main, and raft knows no roles, so it has its own.
type Authorities struct {
	Main Authority `json:"main"`
	Peer Authority `json:"peer"`
}

// NewAuthorities creates the CAs of a new installation, or for a rotation.
func NewAuthorities(now time.Time) (a Authorities, err error) {
	for name, into := range map[string]*Authority{"Redoubt server CA": &a.Main, "Redoubt peer CA": &a.Peer} {
		ca, err := pki.NewAuthority(fmt.Sprintf("%s %x", name, now.UnixMicro()), now) // some clients tell CAs apart by name
		if err != nil {
			return a, err
		}
		key, err := ca.KeyPEM()
		if err != nil {
			return a, err
		}
		*into = Authority{Cert: string(ca.CertPEM()), Key: string(key)}
	}
	return a, nil
}

// WriteAuthorities writes the CA files that children read. The CAs that sign come first; other may be empty.
func (d Dir) WriteAuthorities(a, other Authorities) error {
	return errors.Join(d.Write(CA, []byte(a.Main.Cert+other.Main.Cert)), d.Write(CAKey, []byte(a.Main.Key)), d.Write(PeerCA, []byte(a.Peer.Cert+other.Peer.Cert)))
}

// Renew issues the certificates that are missing or due, or all of them, and returns the earliest expiry. It needs no
// other machine, so it also works after all certificates have expired.
func (d Dir) Renew(s State, a Authorities, clock *wallclock.Clock, all bool) (expiry time.Time, err error) {
	own := []net.IP{net.ParseIP(s.Self.Address)}
	server := pki.Request{Name: s.Self.Name, Server: true, IPs: own, DNSNames: []string{s.Self.Name}}
	for _, address := range s.Shared.Addresses() {
		if ip := net.ParseIP(address); ip != nil {
			server.IPs = append(server.IPs, ip)
		} else {
			server.DNSNames = append(server.DNSNames, address)
		}
	}
	for _, c := range []struct {
		file    string
		issuer  Authority
		request pki.Request
	}{
		{ServerCert, a.Main, server},
		{PeerCert, a.Peer, pki.Request{Name: s.Self.ID, Server: true, Client: true, IPs: own}},
		{ControlCert, a.Main, pki.Request{Name: etcdauth.ControlOn(s.Self.ID), Client: true}},
		{HostCert, a.Main, pki.Request{Name: etcdauth.Host(s.Self.Name), Client: true}},
	} {
		ca, err := c.issuer.Parse()
		if err != nil {
			return expiry, err
		}
		pair, err := d.KeyPair(c.file)
		if err != nil || all || !matches(pair.Leaf, ca.Certificate(), c.request) || due(pair.Leaf, ca.Certificate(), clock) {
			issued, err := ca.Issue(c.request, clock.Agreed())
			if err != nil {
				return expiry, err
			}
			if err := d.Write(c.file, slices.Concat(issued.CertPEM, issued.KeyPEM)); err != nil {
				return expiry, err
			}
			pair.Leaf = issued.Certificate
		}
		if expiry.IsZero() || pair.Leaf.NotAfter.Before(expiry) {
			expiry = pair.Leaf.NotAfter
		}
	}
	return expiry, nil
}

func matches(c, ca *x509.Certificate, want pki.Request) bool {
	return c.CheckSignatureFrom(ca) == nil && c.Subject.CommonName == want.Name &&
		slices.Equal(c.DNSNames, want.DNSNames) && slices.EqualFunc(c.IPAddresses, want.IPs, net.IP.Equal)
}

// due reports whether a certificate is to be replaced because of its dates.
func due(c, ca *x509.Certificate, clock *wallclock.Clock) bool {
	switch now, verdict := clock.Now(), clock.Verdict(); {
	case verdict == wallclock.Unchecked:
		return false
	case verdict.Outvoted():
		// No other machine can renew it, and a clock that stays a minute off must not end in an outage.
		lastDay := c.NotAfter.Add(-24 * time.Hour)
		return now.After(lastDay) && clock.Agreed().After(lastDay)
	case now.Before(c.NotBefore):
		return verdict == wallclock.Confirmed // otherwise the certificate may be right, and the clock behind
	default:
		return pki.RenewDue(c, ca, now)
	}
}

// KeyPair reads a certificate and its key.
func (d Dir) KeyPair(name string) (tls.Certificate, error) {
	b, err := os.ReadFile(d.Path(name))
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(b, b)
}
