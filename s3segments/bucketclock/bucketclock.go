// Package bucketclock uses the object store's Date header as a witness against a wrong local clock.
package bucketclock

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// MaxAhead is the difference at which S3 refuses a signature. It is wider than the tolerance of a vote, because the
// bucket is only one witness, and its own drift must not stop every clean-up.
const MaxAhead = 15 * time.Minute

// ErrAhead is returned by CheckCleanUp.
var ErrAhead = errors.New("refusing to clean up, because this machine's clock is ahead of the bucket's")

// CheckCleanUp refuses a clean-up that was planned at a time that the bucket has not reached: it would delete what the
// retention still covers. It tests the plan's time and not the clock, which may have been corrected since.
func CheckCleanUp(ctx context.Context, store *s3segments.Store, planned time.Time) error {
	switch said, err := store.Clock(ctx); {
	case said.IsZero():
		return err // a store that sends no Date is no witness
	case planned.Sub(said) > MaxAhead:
		return fmt.Errorf("%w: it showed %s, and the bucket's shows %s", ErrAhead, planned.UTC().Format(time.RFC3339), said.UTC().Format(time.RFC3339))
	}
	return nil
}

// MayBeClock reports whether a wrong clock explains why a request was never sent. It makes the certificate of the store,
// or of the service that issues credentials, look expired or not yet valid.
func MayBeClock(err error) bool {
	_, unsigned := errors.AsType[*s3segments.CredentialsError](err)
	return unsigned || outOfDate(err) != nil
}

func outOfDate(err error) *x509.Certificate {
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok && e.Reason == x509.Expired {
		return e.Cert
	}
	return nil
}

// ReadAnonymously returns the store's time, or zero, whatever the local clock shows. It checks the store's certificate
// in all but its dates, and therefore sends no credentials. The refusal has the time.
func ReadAnonymously(ctx context.Context, cfg s3segments.Config, trust *tls.Config) time.Time {
	cfg.Anonymous, cfg.Attempts, cfg.Transport = true, 1, anonymous{trust}
	store, err := s3segments.OpenStore(ctx, cfg)
	if err != nil {
		return time.Time{}
	}
	defer store.Close()
	said, _ := store.Clock(ctx)
	return said
}

type anonymous struct{ trust *tls.Config }

func (a anonymous) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("Authorization")
	response, err := a.sendAt(r, time.Now())
	if cert := outOfDate(err); cert != nil {
		return a.sendAt(r, cert.NotBefore)
	}
	return response, err
}

func (a anonymous) sendAt(r *http.Request, at time.Time) (*http.Response, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSClientConfig: a.trust.Clone(), TLSHandshakeTimeout: 5 * time.Second}
	t.TLSClientConfig.Time = func() time.Time { return at }
	return t.RoundTrip(r)
}
