package switchover

import (
	"context"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
)

// A primary that is deleted takes its records with it. A later cluster with its name knows nothing of the pair, so only
// the remaining region can notice it.

// decideFate interprets the other bucket, which once had a record of the pair. owned says whether an etcd owns its data.
func decideFate(own, peer *pairing.Record, owned bool) fitness.Fate {
	switch {
	case own.Dissolved():
		return ""
	case peer != nil && (strings.HasPrefix(peer.Region, own.Peer) || !peer.OwnsLog()): // an independent region extends its ID
		return ""
	case owned:
		return fitness.Replaced
	}
	return fitness.Deleted
}

// readFate reads the owner first, because a new standby stores its record before it becomes the owner.
func (r *Region) readFate(ctx context.Context, own *pairing.Record) (fitness.Fate, error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	owner, err := s3segments.NewShard(r.cfg.Other, 0).Owner(ctx)
	if err != nil {
		return "", err
	}
	peer, err := pairstore.Latest(ctx, r.cfg.Other)
	if err != nil {
		return "", err
	}
	return decideFate(own, peer, owner != nil), nil
}

// lastReportWithFate explains why the source's report has disappeared. It returns nil if there is nothing new to
// publish, or if the source has never reported: it may not know the pair yet.
func (r *Region) lastReportWithFate(ctx context.Context, own *pairing.Record) (*fitness.Report, error) {
	last, err := pairstore.PublishedReport(ctx, r.cfg.Cluster.Etcd, r.cfg.Cluster.Name, own, own.Peer)
	if last == nil {
		return nil, err
	}
	was := last.Fate
	if last.Fate, err = r.readFate(ctx, own); err != nil || last.Fate == was {
		return nil, err
	}
	return last, nil
}

// reportReplacement shows a split brain as the error of a promoted region's mirror, for as long as it lasts.
func (r *Region) reportReplacement(ctx context.Context, own *pairing.Record, copier *mirror.Copier) error {
	switch fate, err := r.readFate(ctx, own); {
	case err != nil:
		return nil // that region is usually lost, which another loop logs
	case fate == fitness.Replaced:
		return copier.ReportRival(ctx, mirror.ErrReplaced)
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	c := r.cfg.Cluster
	all, err := mirror.Statuses(ctx, c.Etcd, c.Name)
	if i := slices.IndexFunc(all, func(s mirror.Status) bool { return strings.Contains(s.Error, mirror.ErrReplaced.Error()) }); i >= 0 {
		return mirror.Forget(ctx, c.Etcd, c.Name, all[i].Destination)
	}
	return err
}
