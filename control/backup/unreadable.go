package backup

import (
	"context"
	"path"
	"slices"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
)

// listsFiles replaces Owns for a snapshot whose manifest cannot be read. It reports whether a resource lists exactly
// the data files among the objects of a snapshot's folder, with their total size.
func listsFiles(r reconcile.Snapshot, store *s3segments.Store, objects []s3segments.ObjectInfo) bool {
	files, size := 0, int64(0)
	for _, o := range objects {
		if path.Base(o.Key) == manifestFile {
			continue
		}
		if !slices.Contains(r.Status.URIs, store.URL(o.Key)) {
			return false
		}
		files, size = files+1, size+o.Size
	}
	return files > 0 && files == len(r.Status.URIs) && size == int64(r.Status.Size)
}

// ownsFolder is listsFiles for the folder with the resource's name.
func ownsFolder(ctx context.Context, r reconcile.Snapshot, store *s3segments.Store) (bool, error) {
	objects, err := list(ctx, store, snapshotPrefix(r.Name))
	return err == nil && listsFiles(r, store, objects), err
}
