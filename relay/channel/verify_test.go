package channel

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
)

func TestVerifySidecar(t *testing.T) {
	ca, err := pki.NewAuthority("test CA", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issued, err := ca.Issue(pki.Request{Name: "relay", Client: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	chain, trusting, replaced := []*x509.Certificate{pair.Leaf}, x509.NewCertPool(), x509.NewCertPool()
	trusting.AddCert(ca.Certificate())
	for i, c := range []struct {
		chain    []*x509.Certificate
		auth     tls.ClientAuthType
		pool     *x509.CertPool
		accepted bool
	}{
		{chain, tls.RequireAndVerifyClientCert, trusting, true},
		{chain, tls.RequireAndVerifyClientCert, replaced, false},
		{chain, tls.VerifyClientCertIfGiven, replaced, false},
		{chain, tls.NoClientCert, replaced, true},
		{nil, tls.RequireAndVerifyClientCert, trusting, false},
		{nil, tls.VerifyClientCertIfGiven, trusting, true},
	} {
		err := VerifySidecar(tls.ConnectionState{PeerCertificates: c.chain}, &tls.Config{ClientAuth: c.auth, ClientCAs: c.pool})
		if (err == nil) != c.accepted {
			t.Errorf("case %d: %v", i, err)
		}
	}
}
