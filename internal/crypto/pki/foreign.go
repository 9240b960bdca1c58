package pki

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// ParseForeignAuthority reads an authority that another tool has made: with any key that TLS takes,
// and perhaps below another one, whose certificates follow its own. What it issues has all these
// certificates behind it.
func ParseForeignAuthority(certText, keyText []byte) (*Authority, error) {
	certs, err := ParseCertificates(certText)
	if err != nil {
		return nil, err
	}
	own := certs[0]
	// openssl names no usage unless it is told to, which allows all.
	if !own.IsCA || own.KeyUsage != 0 && own.KeyUsage&x509.KeyUsageCertSign == 0 {
		return nil, fmt.Errorf("%w: %s", ErrNotAuthority, own.Subject)
	}
	pair, err := tls.X509KeyPair(certText, keyText)
	key, ok := pair.PrivateKey.(crypto.Signer)
	if err != nil || !ok {
		return nil, fmt.Errorf("%w: authority %s: %v", ErrMismatch, own.Subject, err)
	}
	a := &Authority{cert: own, key: key}
	for _, c := range certs {
		a.chain = append(a.chain, certPEM(c)...)
	}
	return a, nil
}
