package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
)

// encryptionOptions are the flags for a cluster's master key.
type encryptionOptions struct {
	specs     []string
	snapshots bool
}

func (o *encryptionOptions) addFlags(set *pflag.FlagSet) {
	addSettingFlags(set, o.fields(), "encryption-key", "encrypt-snapshots")
}

// open reads the keys; nil: none is given.
func (o *encryptionOptions) open(cmd *cobra.Command) (*masterkey.Keys, error) {
	if o.snapshots && len(o.specs) == 0 {
		return nil, usagef(cmd, "--encrypt-snapshots needs --encryption-key")
	}
	keys, err := masterkey.Open(o.specs)
	if err != nil {
		return nil, usagef(cmd, "--encryption-key: %w", err)
	}
	return keys, nil
}

// shareKey has the bucket encrypt with the master key, where it is asked to use KMS and no other key is named.
func (c *connection) shareKey(master *masterkey.Keys) {
	if c.kmsKey == "" && strings.HasPrefix(c.encryption, "aws:kms") {
		c.kmsKey = master.ARN()
	}
}

// encryptAsNodesDo makes the session's snapshots encrypted if those of the shard's nodes are: a forgotten flag must
// not put the data into a bucket that is not trusted.
func (s *session) encryptAsNodesDo(ctx context.Context) error {
	if s.sources.from["encrypt-snapshots"] == fromFlag {
		return nil
	}
	nodes, err := s.fence().Nodes(ctx)
	if slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == s.shard && n.Encryption.Snapshots }) {
		s.encryption.snapshots = true
	}
	return err
}
