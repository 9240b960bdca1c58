package channel

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
)

// A sidecar is a relay without a key in etcd. It passes the checks of a client on the port that it connects to, and
// its ALPN name marks the link as untrusted.
const (
	// sidecarTLS is for a TLS port, with the certificates and settings that apply to clients.
	sidecarTLS = "redoubt-sidecar/1"
	// sidecarPlain is for a plain port. The link is encrypted, but neither side is authenticated.
	sidecarPlain = "redoubt-sidecar-plain/1"
)

const (
	// maxSidecarHello is less than a client's command may take before its login.
	maxSidecarHello = 128 << 10
	// MaxSidecarState is the largest Passed.State that fits a sidecar's hello.
	MaxSidecarState = maxSidecarHello - 4<<10
)

// NeedsShardPorts is the refusal of a cluster port to a sidecar that serves standalone clients.
const NeedsShardPorts = "the cluster is in cluster mode: start this relay with --shard-port, and connect with a cluster client"

// Why a port does not accept a sidecar.
var (
	ErrNoSidecars = errors.New("the server does not accept this relay: give a Redoubt node's own port")
	ErrTLSPort    = errors.New("the port requires TLS")
	ErrPlainPort  = errors.New("the port does not use TLS")

	errSidecarDropped = errors.New("the server closed the connection; it may be another relay, stopping, at maxclients or in protected mode")
)

// FromSidecar reports whether a link is a sidecar's. PeerKey must not be called for one.
func FromSidecar(s tls.ConnectionState) bool {
	return s.NegotiatedProtocol == sidecarTLS || s.NegotiatedProtocol == sidecarPlain
}

// SidecarOnTLSPort reports whether a link is a sidecar's that has come by a TLS port.
func SidecarOnTLSPort(s tls.ConnectionState) bool { return s.NegotiatedProtocol == sidecarTLS }

// IsLink reports whether a connection continues with a hello rather than with commands.
func IsLink(s tls.ConnectionState) bool { return s.NegotiatedProtocol == Protocol || FromSidecar(s) }

// ReceiveFrom is Receive with the size limit for the peer of a link.
func ReceiveFrom(nc net.Conn, s tls.ConnectionState) (Passed, error) {
	if FromSidecar(s) {
		return receive(nc, maxSidecarHello)
	}
	return Receive(nc)
}

// OnPlainPort extends the result of Accepting to sidecars. It must not serve a TLS port, whose checks it would bypass.
func OnPlainPort(accepting *tls.Config) *tls.Config {
	sidecars := &tls.Config{
		Certificates: accepting.Certificates, NextProtos: []string{sidecarPlain}, MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
	}
	config := accepting.Clone()
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(h.SupportedProtos, sidecarPlain) {
			return sidecars, nil
		}
		return nil, nil
	}
	return config
}

// OnTLSPort returns the configuration for a link that arrives on a TLS port, or nil for a client.
func OnTLSPort(h *tls.ClientHelloInfo, accepting, clients *tls.Config) *tls.Config {
	switch {
	case slices.Contains(h.SupportedProtos, Protocol):
		return accepting
	case slices.Contains(h.SupportedProtos, sidecarTLS):
		config := clients.Clone()
		config.NextProtos, config.SessionTicketsDisabled = []string{sidecarTLS}, true
		return config
	}
	return nil
}

// OnEndpoint returns the configuration of an endpoint's port, which accepts clients, sidecars and probes, but no node.
// clients is nil for a plain port.
func (i *Identity) OnEndpoint(clients *tls.Config) *tls.Config {
	own := i.Accepting(func(string) bool { return false })
	config := OnPlainPort(own)
	probes, sidecars := ForProbes(own, clients).GetConfigForClient, config.GetConfigForClient
	if clients != nil {
		config = clients.Clone()
		sidecars = func(h *tls.ClientHelloInfo) (*tls.Config, error) { return OnTLSPort(h, nil, clients), nil }
	}
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if probe, err := probes(h); probe != nil {
			return probe, err
		}
		return sidecars(h)
	}
	return config
}

// DialAsSidecar connects to a node's TLS port and verifies it as config says, or to its plain port if config is nil.
func DialAsSidecar(ctx context.Context, addr string, config *tls.Config) (*tlsconn.Conn, error) {
	// A TLS port ignores an ALPN name that it does not know, and a plain port rejects it.
	protocol, ignored, rejected := sidecarTLS, ErrNoSidecars, ErrPlainPort
	if config = config.Clone(); config == nil {
		config = &tls.Config{InsecureSkipVerify: true}
		protocol, ignored, rejected = sidecarPlain, ErrTLSPort, ErrNoSidecars
	}
	config.NextProtos = []string{protocol}
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if s.NegotiatedProtocol != protocol {
			return ignored
		}
		return nil
	}
	nc, err := lookup.Dialer{}.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn, err := tlsconn.Connect(ctx, nc, config)
	if err == nil {
		return conn, nil
	}
	nc.Close()
	if strings.Contains(err.Error(), "no application protocol") { // crypto/tls has no type for the peer's alerts
		return nil, rejected
	}
	if err = explainHandshake(err); errors.Is(err, errDropped) {
		return nil, errSidecarDropped
	}
	return nil, err
}

// VerifySidecar repeats the handshake's check of a sidecar's certificate, with the current configuration of the TLS port.
func VerifySidecar(s tls.ConnectionState, clients *tls.Config) error {
	if len(s.PeerCertificates) == 0 && clients.ClientAuth == tls.RequireAndVerifyClientCert {
		return errors.New("channel: the port requires a client certificate")
	}
	if len(s.PeerCertificates) == 0 || clients.ClientAuth == tls.NoClientCert {
		return nil
	}
	options := x509.VerifyOptions{Roots: clients.ClientCAs, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, c := range s.PeerCertificates[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := s.PeerCertificates[0].Verify(options)
	return err
}
