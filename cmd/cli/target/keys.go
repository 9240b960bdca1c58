package target

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
)

// MasterOf returns the master keys for a cluster's data. On a server, they include the cluster's own, unless the user
// has named keys. If those cannot be read, it returns Master, so that only a request that needs them fails.
func (s *Session) MasterOf(ctx context.Context, cluster string) *masterkey.Keys {
	if !s.OnServer || s.Etcd == nil || cluster == "" || s.Sources.From["encryption-key"] > flags.FromFile {
		return s.Master
	}
	ctx, cancel := context.WithTimeout(ctx, connect.ReachTimeout)
	defer cancel()
	c, err := store.ReadCluster(ctx, s.Etcd, cluster)
	if err != nil || c.Spec.EncryptionKey() == "" {
		return s.Master
	}
	var status spec.ClusterStatus
	_ = json.Unmarshal(c.Status, &status) // a new cluster has none
	specs := []string{c.Spec.EncryptionKey()}
	for _, key := range slices.Concat(status.EncryptionKeys, s.Encryption.Specs) {
		if !slices.Contains(specs, key) {
			specs = append(specs, key)
		}
	}
	if slices.Equal(specs, s.Encryption.Specs) {
		return s.Master
	}
	keys, err := masterkey.OpenWithFormer(specs)
	if err != nil {
		return s.Master
	}
	return keys
}
