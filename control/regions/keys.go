package regions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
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
	keys, err := masterkey.OpenWithFormer(slices.Compact(append([]string{c.EncryptionKey()}, status.EncryptionKeys...)))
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

func lacksKeys(c *spec.Cluster, opened *clusterlog.Cluster) bool {
	return c.EncryptionKey() != "" && opened.Keys.MasterKey() == ""
}

var errKeysArrived = errors.New("restarting, because the cluster's master key can now be read")

// withholdUsers makes the mirror of an encrypted cluster whose keys cannot be opened copy the log, but no settings.
func withholdUsers(cfg *mirror.Config) {
	cfg.Extra = func(context.Context) (map[string]string, error) {
		return nil, fmt.Errorf("%w: this control plane cannot read the cluster's kms_key_arn", masterkey.ErrMissing)
	}
}

// awaitKeys returns errKeysArrived once a cluster's keys can be opened, or ctx's error.
func (s *Service) awaitKeys(ctx context.Context, cluster string) error {
	for backoff.Sleep(ctx, profilePoll) == nil {
		if keys, _ := s.masterKeys(ctx, cluster); keys != nil {
			return errKeysArrived
		}
	}
	return ctx.Err()
}
