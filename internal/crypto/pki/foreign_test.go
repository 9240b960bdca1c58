package pki

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"testing"
	"time"
)

// As older openssl makes one: RSA, PKCS #1, no key usage.
func TestForeignAuthority(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	check(err)
	own := &x509.Certificate{Subject: pkix.Name{CommonName: "theirs"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	check(err)
	cert := pem.EncodeToMemory(&pem.Block{Type: certBlock, Bytes: der})
	ca, err := ParseForeignAuthority(cert, pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	check(err)
	made, err := ca.Issue(Request{Name: "n", Client: true}, time.Now())
	check(err)
	chain, err := ParseCertificates(made.CertPEM)
	check(err)
	check(chain[0].CheckSignatureFrom(chain[len(chain)-1]))
	if _, err := ParseForeignAuthority(cert, made.KeyPEM); !errors.Is(err, ErrMismatch) {
		t.Errorf("with another's key: %v", err)
	}
	if _, err := ParseForeignAuthority(made.CertPEM, made.KeyPEM); !errors.Is(err, ErrNotAuthority) {
		t.Errorf("a client's certificate: %v", err)
	}
}
