package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"path"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/storage/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments"
)

var _ reconcile.Restorer = (*Worker)(nil)

// carrier begins the names of the source's snapshots that carry a moment over to a new cluster. No
// resource can have such a name, and none is used twice, so a late deletion meets nothing else.
func carrier(cluster string) string { return "restore." + cluster + "." }

// carrierName matches the whole name, which ends with rand.Text. An operator's snapshot may have the same prefix.
var carrierName = regexp.MustCompile(`^restore\.[a-z0-9-]+\.[A-Z2-7]{26,}$`)

// InitializeFrom implements reconcile.Restorer.
func (w *Worker) InitializeFrom(ctx context.Context, cluster string, shard int, from reconcile.Origin, progress func(string)) error {
	return w.reading(from).initialize(ctx, cluster, []int{shard}, w.seedAt(ctx, cluster, shard, from, progress), progress)
}

// InitializeClusterFrom implements reconcile.ShardedSnapshotter.
func (w *Worker) InitializeClusterFrom(ctx context.Context, cluster string, shards int, from reconcile.Origin, progress func(string)) error {
	return w.reading(from).initializeCluster(ctx, cluster, shards, w.seedAt(ctx, cluster, firstShard, from, progress), progress)
}

// reading is the worker that can import the snapshots of an origin.
func (w *Worker) reading(from reconcile.Origin) *Worker {
	one := *w
	if from.Encryption.Snapshots {
		one.encryption.Source = from.Encryption.Keys
	}
	return &one
}

// seedAt is the data of an origin's shard. The first shard stands for all those of a sharded origin.
func (w *Worker) seedAt(ctx context.Context, cluster string, shard int, from reconcile.Origin, progress func(string)) seed {
	return func(download func(string) error) error {
		progress("replaying the log of " + from.Cluster)
		uris, err := w.encrypted(from.Encryption).saveMoment(ctx, cluster, shard, from)
		if err == nil {
			err = seedOf(uris)(download)
		}
		return errors.Join(err, w.Abandon(ctx, cluster, from.Cluster))
	}
}

// saveMoment makes a snapshot of the source at a moment, and returns its files. w has the source's keys.
func (w *Worker) saveMoment(ctx context.Context, cluster string, shard int, from reconcile.Origin) (uris []string, err error) {
	args := []string{"--at-seq", strconv.FormatInt(from.Seq, 10)}
	if from.Latest {
		args = nil
	} else if from.Seq == 0 {
		args = []string{"--at", from.At.Format(time.RFC3339Nano)}
		// The control plane that was asked may have a clock that is ahead of this one's.
		if err := backoff.Sleep(ctx, time.Until(from.At)); err != nil {
			return nil, err
		}
	}
	if shard != firstShard {
		args = append(args, "--shard", strconv.Itoa(shard))
	}
	m, err := w.create(ctx, w.child, from.Cluster, carrier(cluster)+rand.Text(), args...)
	if err != nil {
		return nil, err
	}
	store, _, err := w.on(ctx, from.Cluster, live)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	for i := range m.Shards {
		uris = append(uris, store.URL(m.Shards[i].RDB.Key))
	}
	return uris, nil
}

// Abandon implements reconcile.Restorer.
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
