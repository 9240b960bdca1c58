package componentcmd

import (
	"fmt"
	"net"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node"
)

// tlsOptions are the flags by which a node serves TLS, named as Redis's.
type tlsOptions struct {
	port     int
	announce string
	files    tlsfiles.Server
}

// config says where to listen without and with TLS, given --listen.
func (o *tlsOptions) config(listen string) (plain string, _ node.TLSConfig, err error) {
	if o.port == 0 {
		if o.files.CertFile+o.files.KeyFile+o.files.CACertFile+o.announce != "" {
			return "", node.TLSConfig{}, fmt.Errorf("--tls-cert-file, --tls-key-file, --tls-ca-cert-file and --announce-tls do nothing without --tls-port")
		}
		return listen, node.TLSConfig{}, nil
	}
	host, port, err := net.SplitHostPort(listen)
	switch {
	case err != nil:
		return "", node.TLSConfig{}, fmt.Errorf("--listen must be host:port: %w", err)
	case o.port < 0 || o.port > 65535:
		return "", node.TLSConfig{}, fmt.Errorf("--tls-port must be between 0 and 65535, not %d", o.port)
	case port == strconv.Itoa(o.port):
		return "", node.TLSConfig{}, fmt.Errorf("--listen and --tls-port name the same port; to serve TLS alone, give --listen %s", net.JoinHostPort(host, "0"))
	case port == "0":
		listen = ""
	}
	return listen, node.TLSConfig{
		Listen: net.JoinHostPort(host, strconv.Itoa(o.port)), Announce: o.announce, Files: o.files,
	}, nil
}

func (o *tlsOptions) fields() config.Fields {
	return config.Fields{
		"tls-port": &o.port, "announce-tls": &o.announce, "tls-cert-file": &o.files.CertFile, "tls-key-file": &o.files.KeyFile,
		"tls-ca-cert-file": &o.files.CACertFile, "tls-auth-clients": &o.files.AuthClients,
		"tls-protocols": &o.files.Protocols, "tls-ciphers": &o.files.Ciphers,
	}
}
