// Package fetch asks an OpenID Connect issuer for its signing keys. Only control planes use it, and only for URLs that an
// admin has given. It speaks nothing but HTTPS, and bounds the time and the size of every answer.
package fetch

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
)

const (
	// stepTimeout bounds the connection, the handshake and the wait for the answer. requestTimeout bounds all of a
	// request, and leaves its lookup the time to pass over two silent name servers.
	stepTimeout    = 5 * time.Second
	requestTimeout = 3 * stepTimeout
	maxAnswer      = 1 << 20
)

// ErrNoCertificate is the error of NewClient.
var ErrNoCertificate = errors.New("contains no PEM certificate")

// Client requests an issuer's documents. It has nothing to close.
type Client struct{ http *http.Client }

// NewClient verifies servers with the CAs in a PEM text, or with the system's if that is nil.
func NewClient(ca []byte) (*Client, error) {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DisableKeepAlives = true // requests are rare
	t.DialContext = lookup.Dialer{Timeout: stepTimeout}.DialContext
	t.TLSHandshakeTimeout, t.ResponseHeaderTimeout = stepTimeout, stepTimeout
	if ca != nil {
		t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca) {
			return nil, ErrNoCertificate
		}
	}
	return &Client{http: &http.Client{Transport: onlyTLS{t}, Timeout: requestTimeout}}, nil
}

// Do returns the body of a successful answer.
func (c *Client) Do(r *http.Request) ([]byte, error) {
	resp, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responded with %s", r.URL, resp.Status)
	}
	return io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
}

// onlyTLS refuses to be led to plain HTTP, by a redirect or by the issuer's own document.
type onlyTLS struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (o onlyTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" {
		return nil, errors.New("keys are fetched only over https")
	}
	return o.next.RoundTrip(r)
}
