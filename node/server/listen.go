package server

import (
	"errors"
	"fmt"
	"net"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
)

// Listeners are where clients are accepted: plain, over TLS, or both.
type Listeners struct {
	Plain, TLS net.Listener     // nil: not served
	Files      *tlsfiles.Keeper // of TLS

	Cluster bool // Plain and TLS speak the cluster protocol
	// ClusterPlain and ClusterTLS speak it alongside standalone ports; nil: not served.
	ClusterPlain, ClusterTLS net.Listener
}

// Listen opens addresses, "" for what is not served. files are to be given with tls, and become
// the listeners' own to close.
func Listen(plain, tls string, files *tlsfiles.Keeper) (l Listeners, err error) {
	l.Files = files
	defer func() {
		if err != nil {
			err = errors.Join(err, l.Close())
		}
	}()
	if tls != "" {
		if l.TLS, err = net.Listen("tcp", tls); err != nil {
			return l, err
		}
	}
	if plain != "" {
		l.Plain, err = net.Listen("tcp", plain)
	}
	return l, err
}

// stop ends the accepting.
func (l Listeners) stop() error {
	var errs []error
	for _, ln := range []net.Listener{l.Plain, l.TLS, l.ClusterPlain, l.ClusterTLS} {
		if ln != nil {
			errs = append(errs, ln.Close())
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("close listener: %w", err)
	}
	return nil
}

// Close ends the accepting and the looking at files.
func (l Listeners) Close() error {
	err := l.stop()
	if l.Files != nil {
		err = errors.Join(err, l.Files.Close())
	}
	return err
}

// Addr is where clients are accepted without TLS; "" when only TLS is served.
func (l Listeners) Addr() string { return address(l.Plain) }

// TLSAddr is where they are accepted over TLS; "" when it is not served.
func (l Listeners) TLSAddr() string { return address(l.TLS) }

// ClusterAddr is where the cluster protocol is served without TLS; "": nowhere.
func (l Listeners) ClusterAddr() string {
	if l.Cluster {
		return l.Addr()
	}
	return address(l.ClusterPlain)
}

// ClusterTLSAddr is where it is served over TLS; "": nowhere.
func (l Listeners) ClusterTLSAddr() string {
	if l.Cluster {
		return l.TLSAddr()
	}
	return address(l.ClusterTLS)
}

func address(ln net.Listener) string {
	if ln == nil {
		return ""
	}
	return ln.Addr().String()
}
