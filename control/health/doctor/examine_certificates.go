package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/url"
	"os"
	"sync"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

func (e *examination) examineCertificateFiles() {
	for _, f := range e.CertificateFiles {
		if f.Path != "" {
			c := health.Certificate{Of: f.Setting + " " + f.Path, Authorities: f.Authorities}
			c.All, c.Err = datesInFile(f.Path)
			e.found.Certificates = append(e.found.Certificates, c)
		}
	}
}

func datesInFile(path string) (all []health.Validity, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, _ = textfile.Decode(text) // what is no text holds no certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil { // the key may be in the same file
			all = append(all, health.Validity{From: c.NotBefore, Until: c.NotAfter})
		}
	}
	return all, nil
}

// examineServers checks the certificates at those of the URLs that use TLS.
func (e *examination) examineServers(ctx context.Context, urls ...string) {
	ctx, cancel := briefly(ctx)
	defer cancel()
	shown := make([]health.Certificate, len(urls))
	var all sync.WaitGroup
	for i, raw := range urls {
		if u, err := url.Parse(raw); err == nil && (u.Scheme == "https" || u.Scheme == "rediss") {
			c := &shown[i]
			c.Of = "the certificate of " + u.Scheme + "://" + u.Host
			c.Served = true
			all.Go(func() { c.All, c.Err = datesShown(ctx, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))) })
		}
	}
	all.Wait()
	for _, c := range shown {
		if c.Of != "" {
			e.found.Certificates = append(e.found.Certificates, c)
		}
	}
}

// datesShown trusts nothing and sends nothing: it has to see an expired certificate, too, and
// that of a server which refuses clients without one.
func datesShown(ctx context.Context, addr string) (all []health.Validity, err error) {
	d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		for _, c := range s.PeerCertificates {
			all = append(all, health.Validity{From: c.NotBefore, Until: c.NotAfter})
		}
		return nil
	}}}
	nc, err := d.DialContext(ctx, "tcp", addr)
	if err == nil {
		nc.Close()
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, err
}
