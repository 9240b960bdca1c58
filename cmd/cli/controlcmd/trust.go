package controlcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/control/certs"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// trustOptions are the control plane's flags for certificates and their keys.
type trustOptions struct {
	wrap                  daemon.KeyWrap
	issuerCert, issuerKey string
	etcdAuth              bool
	overlap               time.Duration
}

func (o *trustOptions) addFlags(set *pflag.FlagSet) {
	set.StringVar(&o.issuerCert, "etcd-issuer-cert", "", "certificate file of a CA that etcd trusts for clients; it issues node certificates that can access only their own cluster")
	set.StringVar(&o.issuerKey, "etcd-issuer-key", "", "private key file for that CA")
	set.BoolVar(&o.etcdAuth, "etcd-auth", false, "enable etcd authentication once all hosts and nodes have certificates with matching roles")
	o.wrap.AddFlags(set)
	set.DurationVar(&o.overlap, "ca-overlap", certs.DefaultOverlap, "time that clients get to install a cluster's new ca_certificate before nodes present certificates from the new CA")
}

func (o *trustOptions) check(conn *connect.Options) error {
	switch {
	case o.overlap < time.Second:
		return fmt.Errorf("--ca-overlap must be at least 1s, not %v", o.overlap)
	case (o.issuerCert == "") != (o.issuerKey == ""):
		return errors.New("--etcd-issuer-cert and --etcd-issuer-key go together")
	case o.etcdAuth && o.issuerCert == "":
		return errors.New("--etcd-auth needs --etcd-issuer-cert to issue node certificates")
	case o.issuerCert == "":
		return o.wrap.Open()
	case conn.EtcdCert == "":
		return errors.New("--etcd-issuer-cert needs --etcd-cert and an etcd that requires client certificates")
	}
	name, err := daemon.EtcdUser(conn.EtcdCert, conn.EtcdKey)
	if err != nil {
		return fmt.Errorf("--etcd-cert: %w", err)
	}
	if o.etcdAuth && name != etcdauth.Control && name != etcdauth.Root {
		return fmt.Errorf("--etcd-auth would lock this control plane out: --etcd-cert must be for the name %s, not %q", etcdauth.Control, name)
	}
	if _, err := o.readIssuer(); err != nil {
		return err
	}
	return o.wrap.Open()
}

// issuer is plane.Config's EtcdIssuer.
func (o *trustOptions) issuer() func() (*pki.Authority, error) {
	if o.issuerCert == "" {
		return nil
	}
	return o.readIssuer
}

func (o *trustOptions) readIssuer() (ca *pki.Authority, err error) {
	var texts [2][]byte
	for i, path := range []string{o.issuerCert, o.issuerKey} {
		if texts[i], err = textfile.ReadPEM(path); err != nil {
			break
		}
	}
	if err == nil {
		ca, err = pki.ParseForeignAuthority(texts[0], texts[1])
	}
	if err != nil {
		return nil, fmt.Errorf("--etcd-issuer-cert and --etcd-issuer-key: %w", err)
	}
	return ca, nil
}
