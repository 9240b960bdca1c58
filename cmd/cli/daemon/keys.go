package daemon

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
)

// KeyWrap is --encryption-key of control plane, agent and relay.
type KeyWrap struct {
	Specs []string
	Keys  *keywrap.Keys // after Open
}

// AddFlags adds the flag.
func (o *KeyWrap) AddFlags(set *pflag.FlagSet) {
	set.StringSliceVar(&o.Specs, "encryption-key", nil, "key that wraps the private keys stored in etcd, as awskms:ARN or file:PATH, followed by any previous keys, comma-separated; must be the same on control planes and hosts")
}

// Open loads the keys and makes their paths absolute.
func (o *KeyWrap) Open() (err error) {
	if o.Keys, err = keywrap.Open(o.Specs); err != nil {
		return fmt.Errorf("--encryption-key: %w", err)
	}
	for i, spec := range o.Specs {
		if path, ok := strings.CutPrefix(spec, "file:"); ok {
			if path, err = filepath.Abs(path); err != nil {
				return fmt.Errorf("--encryption-key: %w", err)
			}
			o.Specs[i] = "file:" + path
		}
	}
	return nil
}

// EtcdUser returns the etcd user that a certificate authenticates, or "" without a certificate.
func EtcdUser(certFile, keyFile string) (string, error) {
	if certFile == "" {
		return "", nil
	}
	pair, err := tlsfiles.LoadPair(certFile, keyFile)
	if err != nil {
		return "", err
	}
	return pair.Leaf.Subject.CommonName, nil
}
