package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

const byControl = "redoubt control"

func (w *Worker) ownership(store *s3segments.Store, cluster string, shard int) ownership.Shard {
	return ownership.Shard{Etcd: w.shard(cluster, shard), Objects: s3segments.NewShard(store, shard), By: byControl}
}

// begin places shards that are about to begin, and claims their folders. Another owner is
// no left-over of a deleted cluster: its objects went with it.
func (w *Worker) begin(ctx context.Context, store *s3segments.Store, repo *snapshot.Repo, cluster string, shards []int) (err error) {
	for i := 0; err == nil && i < len(shards); i++ {
		if _, err = w.cluster(cluster).PlaceShard(ctx, shards[i], ""); err == nil {
			_, err = w.ownership(store, cluster, shards[i]).Begin(ctx, repo, w.cfg.Alone)
		}
	}
	if errors.Is(err, snapshot.ErrDataLeft) || errors.Is(err, s3segments.ErrNotOwner) {
		return fmt.Errorf("%w: %w. Another cluster %s may be using this --store with a different etcd: check that first, and if so give this "+
			"cluster another name. If that cluster no longer exists, see `redoubt recover`, or delete its objects and create the cluster "+
			"again", reconcile.ErrPermanent, err, cluster)
	}
	return err
}

// interruptedCreation reports whether begin has claimed a shard's folder for this etcd, which it does only while the
// folder has no data, and no node has stored a segment there since.
func (w *Worker) interruptedCreation(ctx context.Context, store *s3segments.Store, cluster string, shard int) (bool, error) {
	folder := w.ownership(store, cluster, shard)
	owner, err := folder.Objects.Owner(ctx)
	if err != nil || owner == nil || !strings.HasPrefix(owner.By, byControl) {
		return false, err
	}
	if err := folder.Check(ctx); errors.Is(err, s3segments.ErrNotOwner) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	segments, err := folder.Objects.List(ctx)
	return err == nil && len(segments) == 0, err
}

// othersFolder says whose a cluster's objects are, if they are another etcd's by now;
// nil: nobody else's.
func (w *Worker) othersFolder(ctx context.Context, store *s3segments.Store, cluster string) (*s3segments.NotOwnerError, error) {
	shards, err := store.Shards(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range shards {
		var other *s3segments.NotOwnerError
		if err := w.ownership(store, cluster, n).Check(ctx); errors.As(err, &other) {
			return other, nil
		} else if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
