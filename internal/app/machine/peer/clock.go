package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/machine/roster"
	"github.com/redoubtdb/redoubt/internal/base/wallclock"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
)

// Clock reads a machine's clock from the Date header of a response, which servers of every version send.
//
// A wrong clock on either side makes certificates look expired or not yet valid, so that every route fails. This
// request therefore presents no certificate, and checks the server's in all but its dates. It sends nothing secret.
func (c Client) Clock(ctx context.Context, m roster.Machine) (wallclock.Offset, error) {
	config, err := tlsfiles.Client{CAFile: c.caFile}.Config()
	if err != nil {
		return wallclock.Offset{}, err
	}
	config.InsecureSkipVerify = true // VerifyConnection replaces it
	config.VerifyConnection = func(s tls.ConnectionState) error {
		leaf := s.PeerCertificates[0]
		if leaf.Subject.CommonName != m.ID {
			return errOtherServer
		}
		_, err := leaf.Verify(x509.VerifyOptions{Roots: config.RootCAs, CurrentTime: leaf.NotBefore})
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, "https://"+m.ServerAddr(), nil)
	if err != nil {
		return wallclock.Offset{}, err
	}
	once := newClient((&tls.Dialer{Config: config}).DialContext)
	defer once.Close()
	asked := time.Now()
	r, err := once.transport.RoundTrip(request)
	if err != nil {
		return wallclock.Offset{}, err
	}
	now := time.Now()
	said, err := http.ParseTime(r.Header.Get("Date"))
	return wallclock.OffsetOf(said, time.Second, asked, now, now), errors.Join(err, r.Body.Close())
}
