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
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/snapshot"
)

// firstShard is the only shard of a cluster that is not sharded. Its keys are always in the main etcd.
const firstShard = 0

// Log measures the segments after the newest snapshot. The logs of a sharded cluster are left to Maintain.
func (w *Worker) Log(ctx context.Context, cluster string) (reconcile.Log, error) {
	if t, err := w.cluster(cluster).Topology(ctx); t != nil || err != nil {
		return reconcile.Log{Sharded: t != nil}, err
	}
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return reconcile.Log{}, err
	}
	defer store.Close()
	d, err := repo.Distance(ctx, firstShard)
	if err != nil {
		return reconcile.Log{}, err
	}
	return logOf(firstShard, d), nil
}

func logOf(shard int, d snapshot.Distance) reconcile.Log {
	return reconcile.Log{Known: true, Bytes: d.Log, Segments: d.Segments, SnapshotSize: d.Data, SnapshotSeq: d.Seq, Shard: shard}
}

// Past implements reconcile.Restorer.
func (w *Worker) Past(ctx context.Context, cluster string, retention time.Duration) (p reconcile.Past, err error) {
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return p, err
	}
	defer store.Close()
	all, err := repo.List(ctx) // first: one that is published meanwhile is not spare
	if err != nil {
		return p, err
	}
	history := w.history(cluster, store, nil)
	layout, err := history.Layout(ctx)
	if err != nil {
		return p, err
	}
	needed, err := w.needed(ctx, repo, layout.Sharded(), retention)
	if err != nil {
		return p, err
	}
	for _, s := range all {
		if !slices.Contains(needed, s.Name) {
			p.Spare = append(p.Spare, s.Name)
		}
	}
	p.From, err = history.RestorableFrom(ctx, layout, shardTimeout)
	p.None = err == nil && p.From.IsZero()
	return p, err
}

// needed names the snapshots that the first shard needs. No other shard starts from a snapshot resource.
func (w *Worker) needed(ctx context.Context, repo *snapshot.Repo, sharded bool, retention time.Duration) ([]string, error) {
	names, err := repo.Retained(ctx, firstShard, snapshot.Retention{For: retention, MaxBytes: w.cfg.RetainedBytes})
	if err != nil || !sharded {
		return names, err
	}
	if removed, err := repo.Tombstone(ctx, firstShard); err != nil || removed != nil {
		return nil, err
	}
	d, err := repo.Distance(ctx, firstShard)
	if d.Newest != nil {
		names = append(names, d.Newest.Name)
	}
	return names, err
}

// Collect implements reconcile.Restorer.
func (w *Worker) Collect(ctx context.Context, cluster string) error {
	return w.deletingLog(ctx, cluster, func() error { return w.collect(ctx, cluster) })
}

// deletingLog records a deletion of a cluster's log while do runs.
func (w *Worker) deletingLog(ctx context.Context, cluster string, do func() error) error {
	const logNote = "log"
	if err := w.note(ctx, cluster, logNote); err != nil {
		return err
	}
	return errors.Join(do(), w.finish(ctx, cluster, logNote))
}

// collect deletes the segments that neither the newest snapshots nor the retention need. It deletes
// no snapshot: which of them go is decided elsewhere.
func (w *Worker) collect(ctx context.Context, cluster string) error {
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return err
	}
	defer store.Close()
	if all, err := repo.List(ctx); err != nil || len(all) == 0 {
		return err
	}
	keep, err := w.retention(ctx, cluster)
	if err != nil {
		return err
	}
	if err := w.checkEtcds(ctx, cluster); err != nil {
		return err
	}
	_, err = w.child(ctx, cluster, append([]string{"snapshot", "gc", "--quick", "--log-only"}, keepArgs(keep)...)...)
	return err
}

// retention reads a cluster's parameter. Its nodes may be too old to report it.
func (w *Worker) retention(ctx context.Context, cluster string) (snapshot.Retention, error) {
	keep := snapshot.Retention{MaxBytes: w.cfg.RetainedBytes}
	p, err := w.cluster(cluster).Parameter(ctx, spec.LogRetention)
	if err = errors.Join(err, p.Err); err == nil {
		keep.For, err = autosnap.ParseRetention(cmp.Or(p.Value, snapshot.DefaultRetention.String()))
	}
	return keep, err
}

// keepArgs tell a child what its clean-up keeps.
func keepArgs(keep snapshot.Retention) []string {
	return []string{"--keep-snapshots", "2", "--log-retention", keep.For.String(), "--log-retention-size", strconv.FormatInt(keep.MaxBytes, 10)}
}
