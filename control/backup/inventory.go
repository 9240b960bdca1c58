package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

var _ reconcile.Inventory = (*Worker)(nil)

// For implements reconcile.Inventory.
func (w *Worker) For(resources ...reconcile.Snapshot) reconcile.Snapshotter {
	one := *w
	one.resources = map[string]reconcile.Snapshot{}
	for _, s := range resources {
		one.resources[s.Name] = s
	}
	return &one
}

// resource returns the resource that w acts for. Without For, that is one with no creation time.
func (w *Worker) resource(cluster, name string) reconcile.Snapshot {
	s := w.resources[name]
	s.Name, s.Status.ClusterName = name, cluster
	return s
}

// resourceID tells a resource from earlier and later ones with its name. It is stored in manifests.
func resourceID(s reconcile.Snapshot) string {
	return s.Name + "@" + s.Created.UTC().Format(time.RFC3339Nano)
}

// Owns reports whether a snapshot was created for a resource. Earlier versions wrote no ID, but copied the
// manifest's time, in nanoseconds, to the status.
func Owns(s reconcile.Snapshot, m *snapshot.Manifest) bool {
	if m.Resource != "" {
		return m.Resource == resourceID(s)
	}
	return len(s.Status.URIs) > 0 && m.CreatedAt.Equal(s.Status.CreatedAt)
}

// nameTaken explains why a resource cannot have a name.
func nameTaken(store *s3segments.Store, name string) string {
	return fmt.Sprintf("another snapshot with this name exists at %s: choose another name, or remove that one with `redoubt snapshot rm %s`",
		store.URL(snapshotPrefix(name)), name)
}

var errOnlyDataFiles = fmt.Errorf("%w: its manifest is lost. To restore it, give its files to `redoubt cluster create --snapshot-uris`", reconcile.ErrSnapshotDamaged)

// Locate implements reconcile.Inventory. It searches in the order in which a snapshot moves, so a concurrent Purge cannot hide it.
func (w *Worker) Locate(ctx context.Context, s reconcile.Snapshot) ([]string, error) {
	var unreadable error // may be that of another snapshot with this name
	for _, folder := range append([]string{live}, archives(s.Status.CreatedAt)...) {
		if uris, err := w.locateIn(ctx, folder, s); errors.Is(err, s3segments.ErrUnreadable) {
			unreadable = fmt.Errorf("%w (%v)", reconcile.ErrSnapshotUnreadable, err)
		} else if !errors.Is(err, reconcile.ErrSnapshotLost) {
			return uris, err
		}
	}
	if unreadable != nil {
		return nil, unreadable
	}
	uris := s.Status.URIs
	if len(uris) == 0 || strings.HasPrefix(uris[0], strings.TrimRight(w.cfg.Store.URL, "/")+"/") {
		return nil, reconcile.ErrSnapshotLost
	}
	// It was created under another --store.
	refused, missing, err := (&Reader{w}).CheckFiles(ctx, uris)
	if len(refused)+len(missing) > 0 {
		return nil, reconcile.ErrSnapshotLost
	}
	return uris, err
}

func (w *Worker) locateIn(ctx context.Context, folder string, s reconcile.Snapshot) (uris []string, err error) {
	store, repo, err := w.on(ctx, s.Status.ClusterName, folder)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	m, err := repo.Show(ctx, s.Name)
	if errors.Is(err, snapshot.ErrNotFound) && folder != live && folder != deleted { // see retain
		if own, err := ownsFolder(ctx, s, store); own || err != nil {
			return nil, cmp.Or(err, errOnlyDataFiles)
		}
	}
	if errors.Is(err, snapshot.ErrNotFound) || errors.Is(err, snapshot.ErrDamaged) || err == nil && !Owns(s, m) {
		return nil, reconcile.ErrSnapshotLost
	} else if err != nil {
		return nil, err
	}
	for _, sh := range m.Shards {
		info, err := store.Head(ctx, sh.RDB.Key)
		if errors.Is(err, s3segments.ErrNotFound) || err == nil && info.Size != sh.RDB.Size {
			return nil, reconcile.ErrSnapshotLost
		} else if err != nil {
			return nil, err
		}
		uris = append(uris, store.URL(sh.RDB.Key))
	}
	if folder != live {
		return uris, nil
	}
	return uris, w.checkScrubbed(ctx, repo, m)
}

var _ reconcile.StorageChecker = (*Worker)(nil)

// CheckStorage implements reconcile.StorageChecker.
func (w *Worker) CheckStorage(ctx context.Context, cluster string, shard int) error {
	store, _, err := w.on(ctx, cluster, live)
	if err != nil {
		return err
	}
	defer store.Close()
	_, err = scrub.Shard(ctx, w.history(cluster, store, nil), shard, scrub.Options{})
	return err
}

// KnownDamage implements reconcile.Scrubbed.
func (w *Worker) KnownDamage(ctx context.Context, cluster string) (map[int]reconcile.Damage, error) {
	records, err := scrub.Read(ctx, w.cfg.Etcd, cluster)
	found := map[int]reconcile.Damage{}
	for n, s := range records.Shards {
		if len(s.Damage) > 0 {
			found[n] = reconcile.Damage{Critical: s.Critical(), Findings: fmt.Sprint(s.Damage)}
		}
	}
	return found, err
}

// checkScrubbed returns reconcile.ErrSnapshotDamaged or s3segments.ErrUnreadable if so. It lists the bucket only if etcd has a record of damage.
func (w *Worker) checkScrubbed(ctx context.Context, repo *snapshot.Repo, m *snapshot.Manifest) error {
	records, err := scrub.Read(ctx, w.cfg.Etcd, m.Cluster)
	if !slices.ContainsFunc(m.Shards, func(s snapshot.Shard) bool { return len(records.Shards[s.Shard].Damage) > 0 }) {
		return err
	}
	all, err := repo.List(ctx)
	for _, s := range all {
		if s.Name == m.Name && errors.Is(s.Damage, s3segments.ErrUnreadable) {
			return s.Damage
		} else if s.Name == m.Name && s.Damage != nil {
			return fmt.Errorf("%w (%v)", reconcile.ErrSnapshotDamaged, s.Damage)
		}
	}
	return err
}

// HasData implements reconcile.Inventory.
func (w *Worker) HasData(ctx context.Context, cluster string) (bool, error) {
	if t, err := w.cluster(cluster).Topology(ctx); t != nil || err != nil {
		return t != nil, err
	}
	known, unknown, err := w.survey(ctx, cluster)
	return known || unknown != "", err
}

// survey reports whether etcd knows one of a cluster's shards, and describes data in object storage that it does not know.
func (w *Worker) survey(ctx context.Context, cluster string) (known bool, unknown string, err error) {
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return false, "", err
	}
	defer store.Close()
	shards, err := store.Shards(ctx)
	if err != nil {
		return false, "", err
	}
	if len(shards) == 0 || shards[0] != firstShard {
		shards = append([]int{firstShard}, shards...) // it may have only snapshots, or only a log head
	}
	t, err := w.cluster(cluster).Topology(ctx)
	if err != nil {
		return false, "", err
	}
	for _, n := range shards {
		if t != nil && !t.Has(n) {
			continue
		}
		st, err := w.shard(cluster, n).State(ctx)
		if err != nil {
			return false, "", err
		}
		if st.Initialized && t == nil && n == firstShard {
			return true, "", nil // it is not sharded, so other shards are no part of it
		}
		if st.Initialized {
			known = true
		} else if unknown, err := w.dataLeft(ctx, store, repo, cluster, n); unknown != "" || err != nil {
			return known, unknown, err
		}
	}
	return known, "", nil
}

// dataLeft describes what keeps a shard from being created, if anything. Another owner counts even without objects,
// because its writes may be only in a node's memory.
func (w *Worker) dataLeft(ctx context.Context, store *s3segments.Store, repo *snapshot.Repo, cluster string, shard int) (string, error) {
	owner := w.ownership(store, cluster, shard)
	left, err := repo.DataLeft(ctx, shard)
	if err == nil && left == "" && !w.cfg.Alone {
		if err = owner.Check(ctx); errors.Is(err, s3segments.ErrNotOwner) {
			left, err = "an owner record", nil
		}
	}
	if left == "" {
		return "", err
	}
	return fmt.Sprintf("%s has %s; %s", store.URL(""), left, owner.Whose(ctx)), nil
}
