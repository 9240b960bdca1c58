// Package regions connects managed clusters to package switchover, which mirrors a cluster and pairs it with a standby.
//
// A cluster names the other region's store, and only the operator's configuration says where that is and which
// credentials reach it. So neither an API caller nor the contents of a bucket can direct data or credentials elsewhere.
//
// Any control plane takes requests, which record an intent in the bucket. The elected one runs the daemon that carries
// it out. The election is not needed for safety, because several daemons may run.
package regions

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Service works on the clusters of one installation. It is safe for concurrent use.
type Service struct {
	Etcd   *clientv3.Client
	Store  *store.Store
	Own    s3segments.Config
	Others map[string]s3segments.Config // by name
	// CopyState adds the control plane's encrypted state (package controlstate) to each mirror.
	CopyState bool
	TempDir   string
	Logger    *slog.Logger
}

// CheckStore explains why clusters cannot name a store.
func (s *Service) CheckStore(name string) error {
	if _, ok := s.Others[name]; ok {
		return nil
	}
	known := "it has none"
	if len(s.Others) > 0 {
		known = strings.Join(slices.Sorted(maps.Keys(s.Others)), ", ")
	}
	return fmt.Errorf("must be a name from the control plane's --mirror-store (%s); on servers, add one with `redoubt server set --mirror-store`", known)
}

func (s *Service) open(ctx context.Context, store s3segments.Config, cluster string) (*s3segments.Store, error) {
	store.Cluster, store.Logger = cluster, s.Logger
	return s3segments.OpenStore(ctx, store)
}

// with opens a cluster's region for one call. The other store may be missing, because a promotion does not need it.
func (s *Service) with(ctx context.Context, c *spec.Cluster, use func(*switchover.Region) error) error {
	return s.configured(ctx, c, func(cfg switchover.Config) error { return use(switchover.Open(cfg)) })
}

// configured opens the stores of a cluster's region for one call.
func (s *Service) configured(ctx context.Context, c *spec.Cluster, use func(switchover.Config) error) error {
	own, err := s.open(ctx, s.Own, c.Name)
	if err != nil {
		return err
	}
	defer own.Close()
	cfg := switchover.Config{Cluster: s.history(ctx, own, c.Name)}
	cfg.Mirror.TempDir, cfg.Mirror.Retention, cfg.Mirror.CheckStore = s.TempDir, mirror.DefaultRetention, true
	cfg.Mirror.Extra = func(ctx context.Context) (map[string]string, error) { return s.heritage(ctx, c.Name) }
	cfg.Protected = func(ctx context.Context) (bool, error) {
		now, _, err := s.resource(ctx, c.Name)
		return now.Protected(), err
	}
	cfg.Endpoint = func(ctx context.Context) (*fitness.Endpoint, error) {
		now, _, err := s.resource(ctx, c.Name)
		if err != nil {
			return nil, err
		}
		return s.endpointOf(ctx, &now)
	}
	if c.MirrorRetention != "" {
		if cfg.Mirror.Retention.Log.For, err = autosnap.ParseRetention(c.MirrorRetention); err != nil {
			return err
		}
	}
	if other, ok := s.Others[c.MirrorStore]; ok {
		if cfg.Other, err = s.open(ctx, other, c.Name); err != nil {
			return err
		}
		defer cfg.Other.Close()
		if lacksKeys(c, cfg.Cluster) {
			withholdUsers(&cfg.Mirror)
		}
	}
	if s.CopyState {
		root, err := s.open(ctx, s.Own, "")
		if err != nil {
			return err
		}
		defer root.Close()
		cfg.Mirror.Control, cfg.Mirror.Server = root.Folder(mirror.ControlFolder), root.Folder(mirror.ServerFolder)
	}
	return use(cfg)
}
