package discovery

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// Dialer opens a sidecar's links. It is the relay.Dialer for a Finder's targets.
type Dialer struct {
	TLS        *tlsfiles.Client // nil: the nodes' plain ports
	ServerName string           // that every node's certificate must list; "": the host of its address
}

// key is the relay.Target.Key of a node, which must differ between nodes with one certificate.
func (a answer) key() string { return a.remote + " " + a.from.name }

// DialForLoop implements relay.Dialer.
func (d Dialer) DialForLoop(ctx context.Context, addr, key string) (*tlsconn.Conn, error) {
	_, name, _ := strings.Cut(key, " ")
	return d.dial(ctx, address{dial: addr, name: name})
}

func (d Dialer) dial(ctx context.Context, a address) (*tlsconn.Conn, error) {
	if d.TLS == nil {
		return channel.DialAsSidecar(ctx, a.dial, nil)
	}
	config, err := d.config(a)
	if err != nil {
		return nil, err
	}
	return channel.DialAsSidecar(ctx, a.dial, config)
}

// dialAsClient opens an ordinary connection to the port that has answered a watch, and verifies it as the watch did.
func (d Dialer) dialAsClient(ctx context.Context, to answer) (net.Conn, error) {
	if d.TLS == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", to.remote)
	}
	config, err := d.config(to.from)
	if err != nil {
		return nil, err
	}

	nc, err := new(net.Dialer).DialContext(ctx, "tcp", to.remote)
	if err != nil {
		return nil, err
	}
	conn, err := tlsconn.Connect(ctx, nc, config)
	if err != nil {
		nc.Close()
		return nil, err
	}
	return conn, nil
}

// config reads the TLS files for a connection to a.
func (d Dialer) config(a address) (*tls.Config, error) {
	config, err := d.TLS.Config()
	if err != nil {
		return nil, err
	}
	config.ServerName = cmp.Or(d.ServerName, a.name)
	return config, nil
}

// explain adds what to do about the error of a watch.
func (d Dialer) explain(err error) error {
	switch {
	case errors.Is(err, channel.ErrTLSPort):
		return fmt.Errorf("%w: add --node-tls or --node-ca", err)
	case errors.Is(err, channel.ErrPlainPort):
		return fmt.Errorf("%w: give the node's TLS port", err)
	case errors.As(err, new(x509.HostnameError)):
		return fmt.Errorf("%w: set --node-server-name to a name that the certificates of all nodes list", err)
	case d.TLS != nil:
		return d.TLS.Explain(err)
	}
	return err
}
