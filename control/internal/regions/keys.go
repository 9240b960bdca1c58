package regions

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
	"github.com/redoubtdb/redoubt/s3segments"
)

// resource reads a cluster's current spec and status.
func (s *Service) resource(ctx context.Context, cluster string) (c spec.Cluster, status spec.ClusterStatus, _ error) {
	found, err := s.Store.Clusters.Get(ctx, cluster)
	if err != nil {
		return c, status, err
	}
	if len(found.Status) > 0 {
		err = json.Unmarshal(found.Status, &status)
	}
	return found.Spec, status, err
}

// masterKeys opens a cluster's present and earlier keys. The result is nil if it is not encrypted.
func (s *Service) masterKeys(ctx context.Context, cluster string) (*masterkey.Keys, error) {
	c, status, err := s.resource(ctx, cluster)
	if err != nil || c.EncryptionKey() == "" {
		return nil, err
	}
	keys, err := masterkey.Open(slices.Compact(append([]string{c.EncryptionKey()}, status.EncryptionKeys...)))
	if err != nil { // an earlier key's file may be gone
		keys, err = masterkey.Open([]string{c.EncryptionKey()})
	}
	if err != nil {
		return nil, fmt.Errorf("open the cluster's master key: %w", err)
	}
	return keys, nil
}

// history opens a cluster in this region. If its keys cannot be opened, only the requests that need them fail.
func (s *Service) history(ctx context.Context, own *s3segments.Store, cluster string) *clusterlog.Cluster {
	master, _ := s.masterKeys(ctx, cluster)
	return clusterlog.Open(s.Etcd, own, keyring.New(master, own, cluster), cluster, s.Logger.With("cluster", cluster))
}

// requireKeys keeps the daemon of an encrypted cluster from running without its keys, and copying users in plain text.
func (s *Service) requireKeys(ctx context.Context, c *spec.Cluster, opened *keyring.Keys) error {
	if c.EncryptionKey() == "" || opened.MasterKey() != "" {
		return nil
	}
	if _, err := s.masterKeys(ctx, c.Name); err != nil {
		return err
	}
	return masterkey.ErrMissing // the next attempt has them
}
