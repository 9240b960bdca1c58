package connect

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
)

// Encryption holds the flags for a cluster's master keys.
type Encryption struct {
	Specs     []string
	Snapshots bool
}

// Fields maps setting names to the fields that store them.
func (o *Encryption) Fields() config.Fields {
	return config.Fields{"encryption-key": &o.Specs, "encrypt-snapshots": &o.Snapshots}
}

// AddFlags adds the encryption flags.
func (o *Encryption) AddFlags(set *pflag.FlagSet) {
	flags.AddSettings(set, o.Fields(), "encryption-key", "encrypt-snapshots")
}

// Open loads the master keys. It returns nil if none is configured.
func (o *Encryption) Open(cmd *cobra.Command) (*masterkey.Keys, error) {
	if o.Snapshots && len(o.Specs) == 0 {
		return nil, usage.Errorf(cmd, "--encrypt-snapshots needs --encryption-key")
	}
	keys, err := masterkey.OpenWithFormer(o.Specs)
	if err != nil {
		return nil, usage.Errorf(cmd, "--encryption-key: %w", err)
	}
	return keys, nil
}

// ShareKey uses the master key for server-side encryption, if that uses KMS and has no key of its own.
func (c *Options) ShareKey(master *masterkey.Keys) {
	if c.KMSKey == "" && strings.HasPrefix(c.Encryption, "aws:kms") {
		c.KMSKey = master.ARN()
	}
}
