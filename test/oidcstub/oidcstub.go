// Package oidcstub is an issuer of OpenID Connect on loopback, for tests.
package oidcstub

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/go-jose/go-jose/v4"
)

// Audience is that of tokens, unless a test gives another.
const Audience = "redoubt"

// Issuer is a running one.
type Issuer struct {
	URL   string
	CA    string       // PEM
	Asked atomic.Int64 // requests so far
	Away  atomic.Bool  // it answers 503
	// AwayAfter, unless it is 0, is the number of requests after which it answers 503.
	AwayAfter atomic.Int64

	t   testing.TB
	key atomic.Pointer[signingKey]
}

type signingKey struct {
	*ecdsa.PrivateKey
	id string
}

// Start serves an issuer over TLS until the test ends.
func Start(t testing.TB) *Issuer {
	return StartBehind(t, func(own string) string { return own })
}

// StartBehind is Start for an issuer that is known by another IP address and port, which expose returns.
func StartBehind(t testing.TB, expose func(own string) string) *Issuer {
	i := NewOffline(t, "")
	srv := httptest.NewUnstartedServer(http.HandlerFunc(i.serve))
	address := expose(srv.Listener.Addr().String())
	certificate := selfSigned(t, address)
	srv.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	srv.StartTLS()
	t.Cleanup(srv.Close)

	i.URL = "https://" + address
	i.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}))
	return i
}

// NewOffline returns an issuer that signs tokens, but serves nothing.
func NewOffline(t testing.TB, url string) *Issuer {
	i := &Issuer{t: t, URL: url}
	i.Rotate()
	return i
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func selfSigned(t testing.TB, address string) tls.Certificate {
	host, _, _ := net.SplitHostPort(address)
	key := newKey(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().AddDate(10, 0, 0), IPAddresses: []net.IP{net.ParseIP(host)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func (i *Issuer) serve(w http.ResponseWriter, r *http.Request) {
	i.Asked.Add(1)
	if limit := i.AwayAfter.Load(); i.Away.Load() || limit > 0 && i.Asked.Load() > limit {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	key := i.key.Load()
	s := oidctest.Server{Algorithms: []string{oidc.ES256}, PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: key.id, Algorithm: oidc.ES256}}}
	s.SetIssuer("https://" + r.Host)
	s.ServeHTTP(w, r)
}

// Rotate withdraws its key for a new one with the same ID.
func (i *Issuer) Rotate() { i.RotateTo("key") }

// RotateTo is Rotate with a key ID.
func (i *Issuer) RotateTo(id string) { i.key.Store(&signingKey{newKey(i.t), id}) }

// Keys returns its JSON Web Key Set.
func (i *Issuer) Keys() string {
	key := i.key.Load()
	b, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: key.id, Algorithm: oidc.ES256, Use: "sig"}}})
	if err != nil {
		i.t.Error(err)
	}
	return string(b)
}

// Token is an ID token that is valid for a day, but for what other claims say.
func (i *Issuer) Token(subject string, other map[string]any) string {
	claims := map[string]any{"iss": i.URL, "sub": subject, "aud": Audience, "iat": time.Now().Unix(), "exp": time.Now().Add(24 * time.Hour).Unix()}
	maps.Copy(claims, other)
	b, err := json.Marshal(claims)
	if err != nil {
		i.t.Error(err)
	}
	key := i.key.Load()
	return oidctest.SignIDToken(key.PrivateKey, key.id, oidc.ES256, string(b))
}

// Trust makes File accept the certificate of another issuer too.
func (i *Issuer) Trust(other *Issuer) { i.CA += other.CA }

// File writes one for --oidc-file. An identity is such as `name: ci, subject: a, role: read`, and is
// of this issuer unless it names another.
func (i *Issuer) File(identities ...string) string {
	text := "identities:\n"
	for _, id := range identities {
		if !strings.Contains(id, "issuer:") {
			id += fmt.Sprintf(", issuer: %q", i.URL)
		}
		text += fmt.Sprintf("- {%s, audience: %s, ca_file: ca.pem}\n", id, Audience)
	}
	dir := i.t.TempDir()
	for name, b := range map[string][]byte{"ca.pem": []byte(i.CA), "oidc.yaml": []byte(text)} {
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			i.t.Fatal(err)
		}
	}
	return filepath.Join(dir, "oidc.yaml")
}

// AsGitHub sets the variables of a job of GitHub Actions that gets tokens of a subject.
func (i *Issuer) AsGitHub(subject string) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer job" || r.FormValue("api-version") == "" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, `{"value":%q}`, i.Token(subject, map[string]any{"aud": r.FormValue("audience")}))
	}))
	i.t.Cleanup(srv.Close)
	i.t.Setenv("ACTIONS_ID_TOKEN_REQUEST_URL", srv.URL+"/token?api-version=2.0")
	i.t.Setenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN", "job")
}
