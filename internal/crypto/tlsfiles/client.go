package tlsfiles

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// Client says how servers are talked to. All files may be absent: servers are
// then checked against the system's authorities and shown no certificate.
type Client struct {
	CAFile   string // who signs servers' certificates
	CertFile string // what is shown to servers
	KeyFile  string
	// CAFlag and CertFlag are how whoever reads an error sets these files.
	CAFlag, CertFlag string
}

// Config reads the files for a new connection.
func (c Client) Config() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CAFile != "" {
		b, err := textfile.ReadPEM(c.CAFile)
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrSettings, c.CAFlag, err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(b) {
			return nil, fmt.Errorf("%w: %s: no certificate in %s", ErrSettings, c.CAFlag, c.CAFile)
		}
	}
	if c.CertFile != "" {
		pair, err := LoadPair(c.CertFile, c.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrSettings, c.CertFlag, err)
		}
		// Also when the server names authorities that did not sign it: its own
		// refusal says more than "certificate required".
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return config, nil
}

// LoadPair is tls.LoadX509KeyPair for files as any editor may have saved them.
func LoadPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// dialTimeout bounds a connection after its lookup, and then its handshake.
const dialTimeout = 5 * time.Second

// Dial connects over TLS, for an HTTP transport.
func (c Client) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return c.dial(ctx, lookup.System, network, addr)
}

func (c Client) dial(ctx context.Context, names *lookup.Resolver, network, addr string) (net.Conn, error) {
	config, err := c.Config()
	if err != nil {
		return nil, err
	}
	config.NextProtos = []string{"h2", "http/1.1"}
	dialer := lookup.Dialer{Timeout: dialTimeout, KeepAlive: 30 * time.Second, Resolver: names}
	nc, err := dialer.DialTLS(ctx, network, addr, config)
	if err != nil {
		return nil, c.Explain(err)
	}
	return nc, nil
}

// Explain adds to the error of a handshake what to do about it. Others come back
// as they are.
func (c Client) Explain(err error) error {
	if hint := c.hint(err); hint != "" {
		return fmt.Errorf("%w: %s", err, hint)
	}
	return err
}

// Refused tells whether an error is one that trying again does not change.
func (c Client) Refused(err error) bool { return c.hint(err) != "" || errors.Is(err, ErrSettings) }

func (c Client) hint(err error) string {
	var unknown x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	var record tls.RecordHeaderError
	switch {
	case err == nil:
		return ""
	case errors.As(err, &unknown) && c.CAFile == "":
		return "give the authority's certificate with " + c.CAFlag
	case errors.As(err, &unknown):
		return fmt.Sprintf("%s names %s, which did not sign the server's certificate", c.CAFlag, c.CAFile)
	case errors.As(err, &host):
		return "connect with a host name that the server's certificate lists"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "renew the server's certificate, or correct this machine's clock"
	case errors.As(err, &record):
		return "the server does not use TLS on this port; use a URL that begins with http://"
	}
	// What the other side says has no type of its own in crypto/tls.
	text := err.Error()
	if !strings.Contains(text, "remote error: tls: ") {
		return ""
	}
	for _, s := range []string{"certificate required", "bad certificate", "unknown certificate", "expired certificate", "handshake failure"} {
		if !strings.Contains(text, s) {
			continue
		}
		if c.CertFile == "" {
			return "the server requires a client certificate, give it with " + c.CertFlag
		}
		return fmt.Sprintf("the server refuses the certificate that %s names, %s", c.CertFlag, c.CertFile)
	}
	return ""
}

// ProbeProtocol is the ALPN name that a health probe offers. A node that has reached maxclients completes such a
// handshake however many clients it is refusing. The name is never selected and grants nothing else.
const ProbeProtocol = "redoubt-probe/1"
