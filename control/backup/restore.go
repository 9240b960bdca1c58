package backup

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

var _ reconcile.Restorer = (*Worker)(nil)

// carrier begins the names of the source's snapshots in which earlier releases carried a moment over to a new cluster.
// No resource can have such a name, and none was used twice, so a late deletion meets nothing else.
func carrier(cluster string) string { return "restore." + cluster + "." }

// carrierName matches the whole name, which ends with rand.Text. An operator's snapshot may have the same prefix.
var carrierName = regexp.MustCompile(`^restore\.[a-z0-9-]+\.[A-Z2-7]{26,}$`)

// InitializeFrom implements reconcile.Restorer.
func (w *Worker) InitializeFrom(ctx context.Context, cluster string, shard int, from reconcile.Origin, progress func(string)) error {
	return w.reading(from).initialize(ctx, cluster, []int{shard}, w.seedAt(cluster, from), progress)
}

// InitializeClusterFrom implements reconcile.ShardedSnapshotter.
func (w *Worker) InitializeClusterFrom(ctx context.Context, cluster string, shards int, from reconcile.Origin, progress func(string)) error {
	return w.reading(from).initializeCluster(ctx, cluster, shards, w.seedAt(cluster, from), progress)
}

// reading is the worker that can import the snapshots of an origin.
func (w *Worker) reading(from reconcile.Origin) *Worker {
	one := *w
	if from.Encryption.Snapshots {
		one.encryption.Source = from.Encryption.Keys
	}
	return &one
}

// seedAt is the data of an origin. The child reads all shards of a sharded one.
func (w *Worker) seedAt(cluster string, from reconcile.Origin) seed {
	return func(ctx context.Context, g gauge, run importer) error {
		if err := w.checkEtcds(ctx, from.Cluster); err != nil {
			return err
		}
		if err := w.Abandon(ctx, cluster, from.Cluster); err != nil {
			return err
		}

		var point string
		switch {
		case from.Latest:
			point = "latest"
		case from.Seq != 0:
			point = strconv.FormatInt(from.Seq, 10)
		default:
			point = from.At.Format(time.RFC3339Nano)
			// The control plane that was asked may have a clock that is ahead of this one's.
			if err := backoff.Sleep(ctx, time.Until(from.At)); err != nil {
				return err
			}
		}
		args := []string{"--from-log", point, "--from-cluster", from.Cluster}
		if keys := from.Encryption.Keys; len(keys) > 0 {
			args = append(args, "--from-encryption-key", strings.Join(keys, ","))
		}

		return run(g, nil, args)
	}
}

// Abandon implements reconcile.Restorer. Only a control plane of an earlier release leaves anything.
func (w *Worker) Abandon(ctx context.Context, cluster, source string) error {
	store, _, err := w.on(ctx, source, live)
	if err != nil {
		return err
	}
	defer store.Close()
	objects, err := list(ctx, store, bucketkeys.Snapshots+carrier(cluster))
	if err != nil {
		return err
	}
	return deleteObjects(ctx, store, slices.DeleteFunc(objects, func(o s3segments.ObjectInfo) bool {
		return !carrierName.MatchString(path.Base(path.Dir(o.Key)))
	}))
}
