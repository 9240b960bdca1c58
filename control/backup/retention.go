package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/snapshot"
)

// onlyShard is a cluster's, until there is cluster mode.
const onlyShard = 0

// Log measures the segments after the newest snapshot.
func (w *Worker) Log(ctx context.Context, cluster string) (reconcile.Log, error) {
	store, repo, err := w.on(ctx, cluster, false)
	if err != nil {
		return reconcile.Log{}, err
	}
	defer store.Close()
	d, err := repo.Distance(ctx, onlyShard)
	return reconcile.Log{Known: err == nil, Bytes: d.Log, Segments: d.Segments, SnapshotSize: d.Data}, err
}

// Past implements reconcile.Restorer.
func (w *Worker) Past(ctx context.Context, cluster string, retention time.Duration) (p reconcile.Past, err error) {
	store, repo, err := w.on(ctx, cluster, false)
	if err != nil {
		return p, err
	}
	defer store.Close()
	all, err := repo.List(ctx) // first: one that is published meanwhile is not spare
	if err != nil {
		return p, err
	}
	needed, err := repo.Retained(ctx, onlyShard, snapshot.Retention{For: retention, MaxBytes: w.cfg.RetainedBytes})
	if err != nil {
		return p, err
	}
	for _, s := range all {
		if !slices.Contains(needed, s.Name) {
			p.Spare = append(p.Spare, s.Name)
		}
	}
	reach, err := repo.Reach(ctx, onlyShard, w.shard(cluster, onlyShard))
	if reach != nil {
		p.From = reach.Time.UTC()
	}
	return p, err
}

// Collect implements reconcile.Restorer.
func (w *Worker) Collect(ctx context.Context, cluster string) error {
	const logNote = "log"
	if err := w.note(ctx, cluster, logNote); err != nil {
		return err
	}
	return errors.Join(w.collect(ctx, cluster), w.finish(ctx, cluster, logNote))
}

// collect deletes the segments that neither the newest snapshots nor the retention need. It deletes
// no snapshot: which of them go is decided elsewhere.
func (w *Worker) collect(ctx context.Context, cluster string) error {
	store, repo, err := w.on(ctx, cluster, false)
	if err != nil {
		return err
	}
	defer store.Close()
	if all, err := repo.List(ctx); err != nil || len(all) == 0 {
		return err
	}
	// Left out, it would be what the nodes say, which may be too old to know the parameter.
	retention, err := w.cluster(cluster).Parameter(ctx, spec.LogRetention)
	if err = errors.Join(err, retention.Err); err != nil {
		return err
	}
	_, err = w.child(ctx, cluster, "snapshot", "gc", "--quick", "--log-only", "--keep-snapshots", "2",
		"--log-retention", cmp.Or(retention.Value, snapshot.DefaultRetention.String()), "--log-retention-size", strconv.FormatInt(w.cfg.RetainedBytes, 10))
	return err
}
