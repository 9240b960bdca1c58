package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Folders below Config.Store that hold clusters' folders.
const (
	live    = ""
	deleted = "/" + bucketkeys.DeletedFolder
)

const manifestFile = bucketkeys.ManifestFile

// archives returns the two folders in which a snapshot of a deleted cluster can be. The second one is used if an earlier
// cluster has left a snapshot with the same name.
func archives(created time.Time) []string {
	return []string{deleted, deleted + "/" + created.UTC().Format("20060102T150405.000000000Z")}
}

// storedSnapshot is a snapshot's folder in object storage.
type storedSnapshot struct {
	name     string
	files    []s3segments.ObjectInfo // the manifest is last
	raw      []byte                  // the manifest; nil: there is none
	manifest snapshot.Manifest       // as far as it can be parsed
	// unreadable is set if the store does not deliver the manifest. It is then missing from files and raw.
	unreadable bool
}

// readSnapshots groups a listing by snapshot, and reads the manifests.
func readSnapshots(ctx context.Context, store *s3segments.Store, objects []s3segments.ObjectInfo) (all []*storedSnapshot, err error) {
	byFolder := map[string]*storedSnapshot{}
	for _, o := range objects {
		if !bucketkeys.OfSnapshot(o.Key) {
			continue
		}
		folder, file := path.Split(o.Key)
		s := byFolder[folder]
		if s == nil {
			s = &storedSnapshot{name: path.Base(folder)}
			byFolder[folder], all = s, append(all, s)
		}
		if file != manifestFile {
			s.files = slices.Insert(s.files, 0, o)
			continue
		}
		switch raw, err := readManifest(ctx, store, o.Key); {
		case errors.Is(err, s3segments.ErrUnreadable):
			s.unreadable = true
		case err != nil:
			return nil, err
		default:
			s.files, s.raw = append(s.files, o), raw
		}
		if json.Unmarshal(s.raw, &s.manifest) != nil || s.manifest.CreatedAt.IsZero() {
			s.manifest = snapshot.Manifest{CreatedAt: o.LastModified}
		}
	}
	return all, nil
}

// readManifest returns the bytes of a manifest, also of a damaged one. They are never nil.
func readManifest(ctx context.Context, store *s3segments.Store, key string) ([]byte, error) {
	b := bytes.NewBuffer([]byte{})
	err := copyTo(ctx, store, key, b, nil)
	return b.Bytes(), err
}

// disposable reports whether a snapshot is deleted with its cluster. r is the resource with its name, and keep says
// whether that one outlives the cluster. A published snapshot of unknown origin is kept.
func (s *storedSnapshot) disposable(r reconcile.Snapshot, keep bool) bool {
	m := &s.manifest
	switch {
	case s.raw == nil && !s.unreadable: // unfinished, unless the resource has lost only its manifest
		return !keep || r.Status.Status != spec.Failed || len(r.Status.URIs) == 0
	case Owns(r, m):
		return !keep
	case s.name == restored:
		return isImport(m)
	}
	scheduled := spec.CheckSnapshotName(s.name) == nil && spec.CheckName(s.name) != nil
	return m.Source == snapshot.Automated || scheduled || carrierName.MatchString(s.name)
}

// isImport reports whether a snapshot is the data that its cluster was created with.
func isImport(m *snapshot.Manifest) bool {
	return m.Resource == "" && len(m.Shards) > 0 && m.Shards[0].Position.Seq == 1 && m.Shards[0].Position.Epoch == snapshot.ImportEpoch
}

// retain copies the snapshots among objects that outlive their cluster. Its result is that of Purge.
//
// An unreadable manifest can neither be copied nor stay, because a new cluster would find it. The data files hold all
// keys and can be imported without it, so they are kept alone. An unreadable data file stops the deletion.
func (w *Worker) retain(ctx context.Context, from *s3segments.Store, cluster string, objects []s3segments.ObjectInfo, keep []string, progress func(string)) (map[string][]string, error) {
	all, err := readSnapshots(ctx, from, objects)
	if err != nil {
		return nil, err
	}
	moved := map[string][]string{}
	for _, s := range all {
		r := w.resource(cluster, s.name)
		if s.unreadable && listsFiles(r, from, s.files) {
			s.manifest = snapshot.Manifest{Resource: resourceID(r)}
		}
		if s.disposable(r, slices.Contains(keep, s.name)) {
			continue
		}
		progress("retaining snapshot " + s.name)
		created := cmp.Or(s.manifest.CreatedAt, r.Status.CreatedAt)
		folder, uri, err := w.archive(ctx, from, cluster, s, created)
		switch {
		case errors.Is(err, s3segments.ErrUnreadable): // it may return, so only the operator gives it up
			err = fmt.Errorf("%w. Make it readable, or give it up with `redoubt snapshot delete %s --cluster %s`", err, s.name, cluster)
		case err != nil:
		case !Owns(r, &s.manifest):
			moved[reconcile.Unmanaged] = append(moved[reconcile.Unmanaged], uri)
		case s.unreadable && r.Status.Status != spec.Failed: // the next attempt knows, and stops if it is the final snapshot
			err = reconcile.ErrSnapshotUnreadable
		case s.unreadable:
			for _, old := range r.Status.URIs {
				moved[s.name] = append(moved[s.name], uri+path.Base(old))
			}
		case r.Status.Status != spec.Failed:
			moved[s.name], err = w.locateIn(ctx, folder, r)
		}
		if err != nil {
			return nil, fmt.Errorf("retain snapshot %s: %w", s.name, err)
		}
	}
	for _, name := range keep { // moved by an earlier attempt, or with an earlier cluster
		if r := w.resource(cluster, name); moved[name] == nil && r.Status.Status != spec.Failed {
			if moved[name], err = w.Locate(ctx, r); err != nil {
				return nil, fmt.Errorf("retain snapshot %s: %w", name, err)
			}
		}
	}
	return moved, nil
}

// archive copies a snapshot to a folder in which it replaces no other one.
func (w *Worker) archive(ctx context.Context, from *s3segments.Store, cluster string, s *storedSnapshot, created time.Time) (folder, uri string, err error) {
	folders := archives(created)
	if s.raw == nil { // in the first folder it would look like an interrupted copy
		folders = folders[1:]
	}
	for _, folder = range folders {
		if uri, err = w.archiveIn(ctx, from, cluster, s, folder); !errors.Is(err, snapshot.ErrNameTaken) {
			break
		}
	}
	return folder, uri, err
}

func (w *Worker) archiveIn(ctx context.Context, from *s3segments.Store, cluster string, s *storedSnapshot, folder string) (uri string, err error) {
	to, _, err := w.on(ctx, cluster, folder)
	if err != nil {
		return "", err
	}
	defer to.Close()
	prefix := snapshotPrefix(s.name)
	switch there, err := readManifest(ctx, to, prefix+manifestFile); {
	case errors.Is(err, s3segments.ErrNotFound):
	case errors.Is(err, s3segments.ErrUnreadable) && folder == deleted, err == nil && s.raw != nil && !bytes.Equal(there, s.raw):
		return "", fmt.Errorf("%w: %s", snapshot.ErrNameTaken, to.URL(prefix))
	case err != nil:
		return "", err
	}
	for _, o := range s.files {
		if err := w.copyObject(ctx, from, o.Key, to, prefix+path.Base(o.Key)); err != nil {
			return "", err
		}
	}
	return to.URL(prefix), nil
}

// removeArchived deletes the files that a resource has in one of its archives.
func (w *Worker) removeArchived(ctx context.Context, folder string, s reconcile.Snapshot) error {
	store, repo, err := w.on(ctx, s.Status.ClusterName, folder)
	if err != nil {
		return err
	}
	defer store.Close()
	own := false
	switch m, err := repo.Show(ctx, s.Name); {
	case err == nil:
		own = Owns(s, m)
	case errors.Is(err, snapshot.ErrNotFound): // an interrupted removal leaves files without a manifest
		own = len(s.Status.URIs) > 0 && (folder != deleted || strings.HasPrefix(s.Status.URIs[0], store.URL(snapshotPrefix(s.Name))))
	case errors.Is(err, s3segments.ErrUnreadable):
		if own, err = ownsFolder(ctx, s, store); err != nil {
			return err
		}
	case !errors.Is(err, snapshot.ErrDamaged):
		return err
	}
	if !own {
		return nil
	}
	return deleteAll(ctx, store, snapshotPrefix(s.Name))
}
