package bucketclock

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/s3segments"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// refusingStore has its clock, and a certificate that is valid, at a fixed time.
func refusingStore(t *testing.T, at time.Time, see func(*http.Request)) (*s3segments.Store, s3segments.Config, *tls.Config) {
	ca, err := pki.NewAuthority("store", at)
	must(t, err)
	issued, err := ca.Issue(pki.Request{Name: "store", Server: true, IPs: []net.IP{net.IPv4(127, 0, 0, 1)}}, at)
	must(t, err)
	pair, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	must(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		see(r)
		w.Header().Set("Date", at.UTC().Format(http.TimeFormat))
		w.WriteHeader(http.StatusForbidden)
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	t.Cleanup(server.Close)
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AddCert(ca.Certificate())
	cfg := s3segments.Config{
		URL: "s3://bucket/prod", Endpoint: server.URL, PathStyle: true, AccessKey: "key", SecretKey: "secret", Attempts: 1,
		DialTLS: (&tls.Dialer{Config: trust}).DialContext,
	}
	store, err := s3segments.OpenStore(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { store.Close() })
	return store, cfg, trust
}

func TestCleanUpPlannedInTheFutureIsRefused(t *testing.T) {
	now := time.Now().Truncate(time.Second)
	store, _, _ := refusingStore(t, now, func(*http.Request) {})
	for by, want := range map[time.Duration]error{-time.Hour: nil, MaxAhead: nil, MaxAhead + time.Second: ErrAhead} {
		if err := CheckCleanUp(t.Context(), store, now.Add(by)); !errors.Is(err, want) {
			t.Errorf("%v ahead: %v", by, err)
		}
	}
}

func TestTimeIsReadDespiteTheCertificatesDates(t *testing.T) {
	for _, years := range []int{-1, 1} {
		at := time.Now().AddDate(years, 0, 0).Truncate(time.Second)
		store, cfg, trust := refusingStore(t, at, func(r *http.Request) {
			if r.Header.Get("Authorization")+r.Header.Get("X-Amz-Security-Token") != "" {
				t.Error("credentials were sent")
			}
		})
		if _, err := store.Clock(t.Context()); !MayBeClock(err) {
			t.Errorf("an ordinary request: %v", err)
		}
		if said := ReadAnonymously(t.Context(), cfg, trust); !said.Equal(at) {
			t.Errorf("read %v, want %v", said, at)
		}
		if said := ReadAnonymously(t.Context(), cfg, &tls.Config{RootCAs: x509.NewCertPool()}); !said.IsZero() {
			t.Error("a store with an unknown CA was believed")
		}
	}
}
