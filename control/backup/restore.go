package backup

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/snapshot"
)

var _ reconcile.Restorer = (*Worker)(nil)

// carrier begins the names of the source's snapshots that carry a moment over to a new cluster. No
// resource can have such a name, and none is used twice, so a late deletion meets nothing else.
func carrier(cluster string) string { return "restore." + cluster + "." }

// InitializeFrom implements reconcile.Restorer.
func (w *Worker) InitializeFrom(ctx context.Context, cluster string, shard int, from reconcile.Origin, progress func(string)) error {
	one := *w
	if from.Encryption.Snapshots {
		one.encryption.Source = from.Encryption.Keys
	}
	return one.initialize(ctx, cluster, shard, []func(*os.File) error{func(f *os.File) error {
		progress("replaying the log of " + from.Cluster)
		err := w.encrypted(from.Encryption).fetchMoment(ctx, cluster, shard, from, f)
		return errors.Join(err, w.Abandon(ctx, cluster, from.Cluster))
	}}, progress)
}

// fetchMoment writes the source's data at a moment to a file. w has the source's keys.
func (w *Worker) fetchMoment(ctx context.Context, cluster string, shard int, from reconcile.Origin, f *os.File) error {
	args := w.withKeys("snapshot", "create", "--json", "--name", carrier(cluster)+rand.Text(), "--shard", strconv.Itoa(shard))
	if from.Seq != 0 {
		args = append(args, "--at-seq", strconv.FormatInt(from.Seq, 10))
	} else {
		args = append(args, "--at", from.At.Format(time.RFC3339Nano))
		// The control plane that was asked may have a clock that is ahead of this one's.
		if err := backoff.Sleep(ctx, time.Until(from.At)); err != nil {
			return err
		}
	}
	out, err := w.child(ctx, from.Cluster, args...)
	if err != nil {
		return err
	}
	var m snapshot.Manifest
	if err := json.Unmarshal(out, &m); err != nil {
		return fmt.Errorf("redoubt snapshot create printed no manifest: %w", err)
	}
	part, err := m.Find(shard)
	if err != nil {
		return err
	}
	store, _, err := w.on(ctx, from.Cluster, false)
	if err != nil {
		return err
	}
	defer store.Close()
	return w.fetch(ctx, store.URL(part.RDB.Key), f)
}

// Abandon implements reconcile.Restorer.
func (w *Worker) Abandon(ctx context.Context, cluster, source string) error {
	store, _, err := w.on(ctx, source, false)
	if err != nil {
		return err
	}
	defer store.Close()
	return deleteAll(ctx, store, "snapshots/"+carrier(cluster))
}
