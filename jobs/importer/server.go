package importer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

const dialTimeout = 15 * time.Second

// Server is how a source or the target is reached.
type Server struct {
	Address        string // host:port; with Dial only a name for messages
	User, Password string
	TLS            *tls.Config // nil: in clear
	// Dial, if set, takes the place of Address and TLS. The target's leads to the primary of the moment.
	Dial func(ctx context.Context) (net.Conn, error)
	// DialAddress, if set, connects to Address and to the other nodes of its cluster, with TLS if that is wanted.
	DialAddress func(ctx context.Context, network, address string) (net.Conn, error)
	// Cluster, if set, takes the place of all of the above for a target.
	Cluster *Cluster
}

// String names the server without its login.
func (s Server) String() string { return printable.Line(s.Address) }

// connect is the server's wire.Dialer.
func (s Server) connect(ctx context.Context) (*wire.Conn, error) {
	greeting, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var nc net.Conn
	var err error
	switch {
	case s.Dial != nil:
		nc, err = s.Dial(greeting)
	case s.DialAddress != nil:
		nc, err = s.DialAddress(greeting, "tcp", s.Address)
	case s.TLS != nil:
		nc, err = (&tls.Dialer{Config: s.TLS}).DialContext(greeting, "tcp", s.Address)
	default:
		nc, err = new(net.Dialer).DialContext(greeting, "tcp", s.Address)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return nil, refusef("%w; check the host name, or specify the CA that signed its certificate (%w)", err, advice.CAOptions)
	}
	if err != nil {
		return nil, err
	}
	conn := wire.NewConn(ctx, nc)
	defer context.AfterFunc(greeting, conn.Close)()
	if err := s.logIn(conn); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func (s Server) logIn(conn *wire.Conn) error {
	args := []string{"PING"}
	switch {
	case s.User != "" && s.User != "default":
		args = []string{"AUTH", s.User, s.Password}
	case s.Password != "":
		args = []string{"AUTH", s.Password}
	}
	_, err := conn.Do(args...)
	switch code := respreply.Code(err); {
	case code == "NOPERM":
		return nil
	case code == "NOAUTH":
		return refusef("it requires a password%w", advice.GivePassword)
	case args[0] == "AUTH" && wire.Refused(err) && code != "DENIED":
		// Not in the server's words: one that does not know AUTH repeats its arguments.
		rejected := fmt.Sprintf("it rejected the user name or password (%.20s)", printable.Line(code))
		if s.Password != strings.TrimSpace(s.Password) {
			return refusef("%s; the password begins or ends with white space, which counts as part of it", rejected)
		}
		return refusef("%s%w", rejected, advice.PasswordSyntax)
	case s.TLS == nil && s.Dial == nil && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, net.ErrClosed)):
		return fmt.Errorf("no reply (%w); if the server uses TLS, its URL must begin with rediss://", err)
	}
	return err
}

// inspect connects and asks for INFO.
func (s Server) inspect(ctx context.Context) (*wire.Conn, wire.Info, error) {
	conn, err := s.connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	in, err := conn.Info()
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn, in, nil
}
