package regions

import (
	"cmp"
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// Region implements reconcile.Regions.
func (s *Service) Region(ctx context.Context, cluster string) (reconcile.Region, error) {
	record, unchanged, err := pairstore.Published(ctx, s.Etcd, cluster)
	r := regionOf(record)
	r.Unchanged = []clientv3.Cmp{unchanged}
	if err == nil && r.Paired {
		r.PeerCA, err = s.peerCA(ctx, cluster)
	}
	return r, err
}

// CurrentRegion is Region, except that a paired cluster's record comes from its bucket, which etcd can lag behind.
func (s *Service) CurrentRegion(ctx context.Context, cluster string) (reconcile.Region, error) {
	published, err := s.Region(ctx, cluster)
	if err != nil || !published.Paired {
		return published, err
	}
	own, err := s.open(ctx, s.Own, cluster)
	if err != nil {
		return published, err
	}
	defer own.Close()
	record, err := pairstore.Latest(ctx, own)
	if err != nil || record == nil {
		return published, err
	}
	r := regionOf(record)
	r.Unchanged = published.Unchanged
	return r, nil
}

func regionOf(record *pairing.Record) reconcile.Region {
	if record == nil {
		return reconcile.Region{}
	}
	role := record.Role()
	return reconcile.Region{
		Generation: record.Generation,
		Paired:     role != pairing.RoleNone, Following: role == pairing.RoleStandby,
		Switching: record.In(pairing.Switching),
		Changing:  !record.In(pairing.Primary, pairing.Promoted, pairing.Following, pairing.Detached, pairing.Left),
	}
}

func roleName(role pairing.Role) string {
	if role == pairing.RoleStandby {
		return spec.RoleStandby
	}
	return spec.RolePrimary
}

// Summary reads a cluster's role and lag from etcd. It is nil for a cluster without a mirror.
func (s *Service) Summary(ctx context.Context, cluster string) (*wire.Region, error) {
	record, _, err := pairstore.Published(ctx, s.Etcd, cluster)
	if err != nil {
		return nil, err
	}
	r := &wire.Region{Role: roleName(record.Role())}
	if record != nil {
		r.Generation, r.Phase = record.Generation, string(record.Phase)
	}
	if err := s.addLag(ctx, cluster, r); err != nil || record.Role() == pairing.RoleNone && r.LagSeconds == nil {
		return nil, err
	}
	return r, nil
}

// addLag describes the mirror that is furthest behind.
func (s *Service) addLag(ctx context.Context, cluster string, r *wire.Region) error {
	all, err := mirror.Statuses(ctx, s.Etcd, cluster)
	now := time.Now()
	for _, m := range all {
		if lag := m.Lag(now).Seconds(); r.LagSeconds == nil || lag > *r.LagSeconds {
			r.LagSeconds = &lag
		}
		if r.Problem = cmp.Or(r.Problem, m.Error); r.Problem == "" && m.Silent(now) {
			r.Problem = "no report since " + m.Reported.UTC().Format(time.RFC3339)
		}
	}
	return err
}
