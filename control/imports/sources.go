package imports

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/importer"
)

const (
	// maxSecret is what AWS KMS wraps.
	maxSecret = 4096
	// maxPEM keeps small what is written again with each report.
	maxPEM      = 16 << 10
	dialTimeout = 10 * time.Second
)

// ErrWrap: the control plane's key did not wrap a secret, and nothing was stored.
var ErrWrap = errors.New("the source credentials could not be encrypted")

func validate(in wire.NewImport) spec.Problems {
	p := spec.CheckImportSources(in.Sources)
	bound := func(path string, size, most int) {
		if size > most {
			p = append(p, spec.Problem{Path: path, Message: fmt.Sprintf("must not exceed %d bytes", most)})
		}
	}
	bound("password", len(in.Password), maxSecret)
	bound("client_key", len(in.ClientKey), maxSecret)
	bound("ca_certificate", len(in.CACertificate), maxPEM)
	bound("client_certificate", len(in.ClientCertificate), maxPEM)
	if len(p) == 0 {
		_, p = servers(in.Sources, plain(in))
	}
	return p
}

func plain(in wire.NewImport) store.ImportLogin {
	return store.ImportLogin{CACertificate: in.CACertificate, ClientCertificate: in.ClientCertificate, Password: in.Password, ClientKey: in.ClientKey}
}

func wrap(ctx context.Context, keys *keywrap.Keys, cluster string, in wire.NewImport) (store.ImportLogin, error) {
	l, ids := plain(in), keys.IDs()
	for _, secret := range []*wire.Secret{&l.Password, &l.ClientKey} {
		if *secret == "" || len(ids) == 0 {
			continue
		}
		w, err := keys.Wrap(ctx, ids[0], cluster, keywrap.Import, string(*secret))
		if err != nil {
			return store.ImportLogin{}, fmt.Errorf("%w: %w", ErrWrap, err)
		}
		l.WrappedBy, *secret = w.By, wire.Secret(w.Text)
	}
	return l, nil
}

func unwrap(ctx context.Context, keys *keywrap.Keys, cluster string, l store.ImportLogin) (store.ImportLogin, error) {
	for _, secret := range []*wire.Secret{&l.Password, &l.ClientKey} {
		if *secret == "" || l.WrappedBy == "" {
			continue
		}
		text, err := keys.Unwrap(ctx, cluster, keywrap.Import, fleet.WrappedKey{By: l.WrappedBy, Text: string(*secret)})
		if err != nil {
			return l, fmt.Errorf("source credentials: %w", err)
		}
		*secret = wire.Secret(text)
	}
	return l, nil
}

// servers are the sources with a plain login. Nothing is dialed yet.
func servers(urls []string, l store.ImportLogin) ([]importer.Server, spec.Problems) {
	secure, problems := tlsConfig(l)
	var all []importer.Server
	for i, url := range urls {
		s, err := importer.ParseURL(url)
		switch {
		case err != nil:
		case s.TLS == nil && l.CACertificate+l.ClientCertificate != "":
			err = errors.New("must begin with rediss:// when certificates are given")
		case s.User != "" && l.Password == "":
			err = errors.New("includes a user name, so a password is required")
		}
		if err != nil {
			problems = append(problems, spec.Problem{Path: fmt.Sprintf("sources[%d]", i), Message: err.Error()})
		}
		tcp := &net.Dialer{Timeout: dialTimeout, Control: mayDial}
		dial := tcp.DialContext
		if s.TLS != nil {
			dial = (&tls.Dialer{NetDialer: tcp, Config: secure}).DialContext
		}
		s.Password = string(l.Password)
		s.DialAddress = dial // also for the addresses that a source cluster announces
		all = append(all, s)
	}
	return all, problems
}

// mayDial is asked for each address that a name has come to, so no answer of DNS gets round it.
func mayDial(_, address string, _ syscall.RawConn) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return spec.CheckImportAddress(at.Addr())
}

func tlsConfig(l store.ImportLogin) (*tls.Config, spec.Problems) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if l.CACertificate != "" {
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM([]byte(l.CACertificate)) {
			return nil, spec.Problems{{Path: "ca_certificate", Message: "must be PEM certificates"}}
		}
	}
	if l.ClientCertificate != "" || l.ClientKey != "" {
		pair, err := tls.X509KeyPair([]byte(l.ClientCertificate), []byte(l.ClientKey))
		if err != nil {
			return nil, spec.Problems{{Path: "client_certificate", Message: "must be a PEM certificate, given with its private key"}}
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}
