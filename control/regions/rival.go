package regions

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Rival describes a cluster in the other region that has the name of a new primary. At most one field is set.
type Rival struct {
	Refusal, Warning string
}

// FindRival looks into the mirror store of a cluster that is about to be created as a primary.
func (s *Service) FindRival(ctx context.Context, c *spec.Cluster) (Rival, error) {
	recovered, err := s.hasLog(ctx, c.Name)
	if err != nil {
		return Rival{}, err
	}
	peer, err := s.peerRecord(ctx, c)
	if err != nil { // an outage of the other region must not stop this one
		s.Logger.Warn("cannot check the mirror store for another primary", "cluster", c.Name, "err", err)
		return Rival{Warning: fmt.Sprintf("mirror store %s cannot be read, so it is unknown whether cluster %s already has a primary there. "+
			"If it has, delete this cluster and create it with standby = true", c.MirrorStore, c.Name)}, nil
	}
	return decideRival(c, peer, recovered), nil
}

// WriterInMirrorStore returns a warning if the store that an existing cluster is about to be mirrored to belongs to a
// primary. That is no reason to refuse: both already run, and only with that store can this region report it, or rejoin.
func (s *Service) WriterInMirrorStore(ctx context.Context, c *spec.Cluster) string {
	if peer, _ := s.peerRecord(ctx, c); peer == nil || !peer.OwnsLog() { // the mirror reports a store that cannot be read
		return ""
	}
	return fmt.Sprintf("cluster %s will not be mirrored, because mirror store %s holds another primary with this name, so both regions may accept writes. "+
		"Keep clients away from one of them. To follow the other region, delete this cluster and create it with standby = true", c.Name, c.MirrorStore)
}

// MirrorConflict returns a warning if a primary's mirror store holds the copy of another cluster with its name, which
// the mirror refuses to overwrite. It returns "" if a store cannot be read, because the mirror reports that.
func (s *Service) MirrorConflict(ctx context.Context, c *spec.Cluster) (warning string) {
	err := s.configured(ctx, c, func(cfg switchover.Config) error {
		if cfg.Other == nil {
			return nil
		}
		taken, err := mirror.HoldsOther(ctx, cfg.Other, cfg.Cluster.Store)
		if taken {
			warning = fmt.Sprintf("cluster %s will not be mirrored, because mirror store %s holds the copy of another cluster with this name, perhaps a deleted one. "+
				"Use another name or another mirror store. If that copy is no longer needed, delete its folder instead, and the mirror starts by itself", c.Name, c.MirrorStore)
		}
		return err
	})
	if err != nil {
		s.Logger.Warn("cannot check the mirror store for another cluster's copy", "cluster", c.Name, "err", err)
	}
	return warning
}

// MissingSource returns a warning if a new standby's mirror store has no cluster of its name. That is no reason to
// refuse, because both may be created at once. It returns "" if the store cannot be read, which the creation reports.
func (s *Service) MissingSource(ctx context.Context, c *spec.Cluster) string {
	other, err := s.open(ctx, s.Others[c.MirrorStore], c.Name)
	if err != nil {
		return ""
	}
	defer other.Close()
	if owner, err := s3segments.NewShard(other, 0).Owner(ctx); err != nil || owner != nil {
		return ""
	}
	if peer, err := pairstore.Latest(ctx, other); err != nil || peer != nil {
		return ""
	}
	return fmt.Sprintf("mirror store %s has no cluster named %s, so this standby waits for one. If the name is wrong, run `redoubt cluster delete %[2]s`", c.MirrorStore, c.Name)
}

// hasLog reports whether etcd has a log that a new resource would continue, as it does after a recovery.
func (s *Service) hasLog(ctx context.Context, cluster string) (bool, error) {
	if t, err := etcdfence.OpenCluster(s.Etcd, cluster, etcdfence.Options{}).Topology(ctx); t != nil || err != nil {
		return t != nil, err
	}
	st, err := etcdfence.Open(s.Etcd, cluster, 0, etcdfence.Options{}).State(ctx)
	return st.Initialized, err
}

func (s *Service) peerRecord(ctx context.Context, c *spec.Cluster) (*pairing.Record, error) {
	other, err := s.open(ctx, s.Others[c.MirrorStore], c.Name)
	if err != nil {
		return nil, err
	}
	defer other.Close()
	return pairstore.Latest(ctx, other)
}

// decideRival refuses a new history next to a pair's primary. The new cluster would be no part of that pair, so nothing
// would ever depose either. A recovered cluster is never refused: it needs its resource in order to rejoin.
func decideRival(c *spec.Cluster, peer *pairing.Record, recovered bool) Rival {
	holds := func(what string) string {
		return fmt.Sprintf("mirror store %s holds %s of cluster %s", c.MirrorStore, what, c.Name)
	}
	const follow = "delete this cluster and create it with standby = true"
	switch {
	case peer == nil:
		return Rival{}
	case peer.Dissolved():
		return Rival{Warning: holds("a detached copy") + ", which may accept writes independently of this one. To follow that copy instead, " + follow}
	case peer.Role() != pairing.RolePrimary && !peer.In(pairing.Promoting, pairing.TakingOver):
		if recovered {
			return Rival{}
		}
		return Rival{Warning: holds("an earlier standby") + ", which will not follow this new cluster. To continue with its data, promote it, then " + follow}
	case recovered:
		return Rival{Warning: holds("the primary") + ": keep clients away from this region until `redoubt standby status` shows that it has rejoined"}
	}
	return Rival{Refusal: holds("the primary") + fmt.Sprintf(", so a second primary here would accept writes without its data. "+
		"Set standby = true, or run `redoubt standby create --cluster %s --mirror-store %s`. For an unrelated cluster, choose another name", c.Name, c.MirrorStore)}
}
