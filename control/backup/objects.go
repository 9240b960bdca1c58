package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/internal/text/progress"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// part is how much of an object is in memory at a time.
const part = 8 << 20

func snapshotPrefix(name string) string { return bucketkeys.Snapshot(name) }

// fetch writes the object s3://bucket/path to a file.
func (w *Worker) fetch(ctx context.Context, uri string, f *os.File, g gauge) error {
	copied := func(share float64) { g(share, "downloading "+uri) }
	copied(0)
	err := w.withFile(ctx, uri, func(store *s3segments.Store, key string) error {
		return copyTo(ctx, store, key, diskspace.Writer(f), copied)
	})
	if err == nil {
		_, err = f.Seek(0, 0)
	}
	return err
}

// copyTo writes an object to f. copied may be nil.
func copyTo(ctx context.Context, store *s3segments.Store, key string, f io.Writer, copied func(share float64)) error {
	info, err := store.Head(ctx, key)
	if err != nil {
		return err
	}
	for at := int64(0); at < info.Size; at += part {
		b, err := store.GetRange(ctx, key, at, min(part, info.Size-at))
		if err != nil {
			return err
		}
		if _, err := f.Write(b); err != nil {
			return err
		}
		if copied != nil {
			copied(progress.Share(at+part, info.Size))
		}
	}
	return nil
}

// Purge moves the snapshots to keep, deletes the cluster's objects, then its keys in
// etcd. A term that somebody still has ends first. When it returns, a cluster of the same
// name may be made: no deletion of this control plane or an earlier one is under way.
func (w *Worker) Purge(ctx context.Context, cluster string, keep []string, progress func(string)) (map[string][]string, error) {
	if err := w.checkEtcds(ctx, cluster); err != nil {
		return nil, err
	}
	if err := w.note(ctx, cluster, everything); err != nil {
		return nil, err
	}
	from, _, err := w.on(ctx, cluster, live)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	// One listing serves both steps, so a snapshot that is published meanwhile is not deleted unseen.
	objects, err := list(ctx, from, "")
	if err != nil {
		return nil, err
	}
	moved, err := w.retain(ctx, from, cluster, objects, keep, progress)
	if err != nil {
		return nil, err
	}
	// The folder may have been taken over, with all that this cluster had in it.
	other, err := w.othersFolder(ctx, from, cluster)
	if err != nil {
		return nil, err
	}
	if other != nil {
		w.log.Warn("keeping the objects of a deleted cluster", "cluster", cluster, "why", other)
		progress("keeping the objects, which " + other.Owner.String() + " uses")
		return moved, w.purgeKeys(ctx, cluster)
	}
	progress("deleting objects")
	objects = slices.DeleteFunc(objects, func(o s3segments.ObjectInfo) bool { return !bucketkeys.OfCluster(o.Key) })
	if err := deleteObjects(ctx, from, objects); err != nil {
		return nil, err
	}
	return moved, w.purgeKeys(ctx, cluster)
}

var _ reconcile.MirrorKeeper = (*Worker)(nil)

// PurgeEtcd implements reconcile.MirrorKeeper.
func (w *Worker) PurgeEtcd(ctx context.Context, cluster string) error {
	if err := w.checkEtcds(ctx, cluster); err != nil {
		return err
	}
	return w.purgeKeys(ctx, cluster)
}

// copyObject copies an object with its metadata.
func (w *Worker) copyObject(ctx context.Context, from *s3segments.Store, key string, to *s3segments.Store, newKey string) (err error) {
	f, err := w.scratch()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := from.Head(ctx, key)
	if err != nil {
		return err
	}
	if err := copyTo(ctx, from, key, diskspace.Writer(f), nil); err != nil {
		return err
	}
	// If this control plane is still elected, the object was not that of a later cluster.
	if err := w.holds(ctx); err != nil {
		return err
	}
	return to.PutFile(ctx, newKey, f, info.Size, s3segments.PutOptions{Metadata: info.Metadata})
}

func list(ctx context.Context, store *s3segments.Store, prefix string) (objects []s3segments.ObjectInfo, err error) {
	err = store.List(ctx, prefix, func(o s3segments.ObjectInfo) error { objects = append(objects, o); return nil })
	return objects, err
}

// deleteAll deletes the objects below a prefix that are there now.
func deleteAll(ctx context.Context, store *s3segments.Store, prefix string) error {
	objects, err := list(ctx, store, prefix)
	if err != nil {
		return err
	}
	return deleteObjects(ctx, store, objects)
}

// deleteObjects deletes manifests first, so that no reader finds a snapshot without its data.
func deleteObjects(ctx context.Context, store *s3segments.Store, objects []s3segments.ObjectInfo) error {
	var manifests, others []string
	for _, o := range objects {
		if path.Base(o.Key) == manifestFile {
			manifests = append(manifests, o.Key)
		} else {
			others = append(others, o.Key)
		}
	}
	if err := store.Delete(ctx, manifests...); err != nil {
		return err
	}
	return store.Delete(ctx, others...)
}

// purgeKeys deletes all of a cluster in etcd, once no deletion of its objects is under
// way. Leases of leaders end first: a primary whose key is only deleted goes on answering
// reads. They are read under the fence, or they might be those of another cluster.
func (w *Worker) purgeKeys(ctx context.Context, cluster string) error {
	base := etcdkeys.Cluster(cluster)
	resp, err := w.fenced(ctx, clientv3.OpGet(base+etcdkeys.Shards, clientv3.WithPrefix(), clientv3.WithKeysOnly()))
	if err != nil {
		return fmt.Errorf("purge %s: %w", cluster, err)
	}
	for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
		if strings.HasSuffix(string(kv.Key), "/"+etcdkeys.ShardLeader) && kv.Lease != 0 {
			if _, err := w.cfg.Etcd.Revoke(ctx, clientv3.LeaseID(kv.Lease)); err != nil {
				return fmt.Errorf("purge %s: end its primary's term: %w", cluster, err)
			}
		}
	}
	noted := deletions + cluster + "/"
	if err := w.settled(ctx, noted); err != nil {
		return fmt.Errorf("purge %s: %w", cluster, err)
	}
	if err := w.cluster(cluster).DeleteRemote(ctx, w.cfg.Fence.Holds()); err != nil {
		return fmt.Errorf("purge %s: %w", cluster, err)
	}
	// An export's promoted targets outlive the cluster, and one that is restored under its name must not erase them.
	promoted := base + etcdkeys.Export
	before := clientv3.OpDelete(base, clientv3.WithRange(promoted))
	after := clientv3.OpDelete(promoted+"\x00", clientv3.WithRange(clientv3.GetPrefixRangeEnd(base)))
	if _, err := w.fenced(ctx, before, after, clientv3.OpDelete(noted, clientv3.WithPrefix())); err != nil {
		return fmt.Errorf("purge %s: %w", cluster, err)
	}
	return nil
}
