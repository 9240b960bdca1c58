package regions

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// pollEvery is how soon the reconciler learns of a new role or topology.
const pollEvery = 500 * time.Millisecond

var (
	_ reconcile.Regions        = (*Service)(nil)
	_ reconcile.MirrorFinisher = (*Service)(nil)
)

// CreateStandby implements reconcile.Regions.
func (s *Service) CreateStandby(ctx context.Context, c *spec.Cluster, progress func(string)) error {
	if err := s.CheckStore(c.MirrorStore); err != nil && c.Mirrored() {
		return err
	}
	return s.with(ctx, c, func(r *switchover.Region) error {
		create := r.CreateStandby
		if !c.Mirrored() {
			create = r.AdoptMirror
		}
		if _, err := create(ctx, switchover.Options{Progress: progress, Wording: apiWording}); err != nil {
			return Failure{err}
		}
		if len(c.Inherit) == 0 {
			return nil
		}
		return s.inherit(ctx, c.Name)
	})
}

// Run implements reconcile.Regions.
func (s *Service) Run(ctx context.Context, c *spec.Cluster, changed func()) error {
	if err := s.CheckStore(c.MirrorStore); err != nil && c.Mirrored() {
		return err
	}
	if err := s.Forget(ctx, c); err != nil {
		return err
	}
	return s.configured(ctx, c, func(cfg switchover.Config) error {
		r := switchover.Open(cfg)
		if err := s.rebuild(ctx, c, r); err != nil {
			return err
		}
		var polling sync.WaitGroup
		defer polling.Wait()
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		polling.Go(func() { s.poll(ctx, c.Name, changed) })
		switch {
		case !c.Mirrored():
			return r.RunAlone(ctx)
		case lacksKeys(c, cfg.Cluster):
			polling.Go(func() { cancel(s.awaitKeys(ctx, c.Name)) })
		default:
			polling.Go(func() { (&exchange{service: s, own: cfg.Cluster, other: cfg.Other}).run(ctx) })
		}
		err := r.Run(ctx)
		return cmp.Or(context.Cause(ctx), err)
	})
}

// rebuild creates a standby's shards again if etcd has lost them. A recovery leaves that to the mirror in the bucket.
func (s *Service) rebuild(ctx context.Context, c *spec.Cluster, r *switchover.Region) error {
	cluster := c.Name
	topology, err := etcdfence.OpenCluster(s.Etcd, cluster, etcdfence.Options{}).Topology(ctx)
	if err != nil {
		return err
	}
	if first, err := etcdfence.Open(s.Etcd, cluster, topology.Members()[0], etcdfence.Options{}).State(ctx); err != nil || first.Initialized {
		return err
	}
	if !c.Mirrored() {
		_, err = r.AdoptMirror(ctx, switchover.Options{})
		return err
	}
	st, err := r.Status(ctx)
	if err == nil && st.Role == pairing.RoleStandby && st.Phase != pairing.Left {
		_, err = r.CreateStandby(ctx, switchover.Options{NoWait: true})
	}
	return err
}

// poll calls changed for a cluster's record, members and other CA, and again whenever they differ.
func (s *Service) poll(ctx context.Context, cluster string, changed func()) {
	keys := etcdfence.OpenCluster(s.Etcd, cluster, etcdfence.Options{})
	for seen := ""; ctx.Err() == nil; _ = backoff.Sleep(ctx, pollEvery) {
		record, _, err := pairstore.Published(ctx, s.Etcd, cluster)
		if err != nil {
			continue // the reconciler reports that etcd is unavailable
		}
		ca, _ := s.peerCA(ctx, cluster)
		topology, err := keys.Topology(ctx)
		if now := fmt.Sprint(regionOf(record), ca, topology.Members()); err == nil && now != seen {
			seen = now
			changed()
		}
	}
}

// FinishMirror implements reconcile.MirrorFinisher.
func (s *Service) FinishMirror(ctx context.Context, c *spec.Cluster) error {
	return s.with(ctx, c, func(r *switchover.Region) error { return r.FinishMirror(ctx) })
}

// Leave implements reconcile.Regions.
func (s *Service) Leave(ctx context.Context, cluster string) error {
	// Unless etcd has a record, those in the bucket are not this cluster's.
	if now, err := s.Region(ctx, cluster); err != nil || now.Generation == 0 {
		return err
	}
	return s.with(ctx, &spec.Cluster{Name: cluster}, func(r *switchover.Region) error {
		_, err := r.Detach(ctx, switchover.Options{NoWait: true})
		return err
	})
}

// Forget implements reconcile.Regions. Mirrors to stores without a name are an operator's own, and stay.
func (s *Service) Forget(ctx context.Context, c *spec.Cluster) error {
	destination := func(name string) string { return strings.TrimRight(s.Others[name].URL, "/") + "/" + c.Name + "/" }
	for name := range s.Others {
		if destination(name) == destination(c.MirrorStore) {
			continue
		}
		if err := mirror.Forget(ctx, s.Etcd, c.Name, destination(name)); err != nil {
			return err
		}
	}
	return nil
}
