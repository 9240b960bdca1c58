package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/server/roster"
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
	return readClock(ctx, &tls.Dialer{Config: config}, m.ServerAddr())
}

// ClockBeforeJoin is Client.Clock for a machine that has only a join token.
func ClockBeforeJoin(ctx context.Context, addr string, t roster.Token) (wallclock.Offset, error) {
	return readClock(ctx, pinned(t.CA, true), addr)
}

func readClock(ctx context.Context, dialer *tls.Dialer, addr string) (wallclock.Offset, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, "https://"+addr, nil)
	if err != nil {
		return wallclock.Offset{}, err
	}
	once := newClient(byName(dialer))
	defer once.Close()
	asked := time.Now()
	r, err := once.transport.RoundTrip(request)
	if err != nil {
		return wallclock.Offset{}, fmt.Errorf("server at %s: %w", addr, err)
	}
	now := time.Now()
	said, err := http.ParseTime(r.Header.Get("Date"))
	return wallclock.OffsetOf(said, time.Second, asked, now, now), errors.Join(err, r.Body.Close())
}
