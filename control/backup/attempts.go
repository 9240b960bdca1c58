package backup

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/s3segments"
)

// attemptKey exists from the first attempt at a snapshot until it is published or removed. A child that is killed, or
// cut off from object storage, leaves files that block the snapshot's name. The key tells them from an operator's.
func attemptKey(cluster, name string) string {
	return etcdkeys.Cluster(cluster) + etcdkeys.Creating + name
}

// beginAttempt prepares the name of a snapshot that is not published.
func (w *Worker) beginAttempt(ctx context.Context, store *s3segments.Store, cluster, name string) error {
	resp, err := w.fenced(ctx, clientv3.OpGet(attemptKey(cluster, name)))
	if err != nil {
		return err
	}
	if resp.Responses[0].GetResponseRange().Count > 0 {
		if err := w.ownership(store, cluster, firstShard).Check(ctx); errors.Is(err, s3segments.ErrNotOwner) {
			return nil // the files may be the new owner's, and the child refuses its folder
		} else if err != nil {
			return err
		}
		return w.removeAttempt(ctx, store, cluster, name)
	}
	if err := w.settled(ctx, notes(cluster, snapshotNote(name))); err != nil {
		return err
	}
	if taken, err := hasFiles(ctx, store, name); err != nil || taken { // the child refuses a name that is taken
		return err
	}
	_, err = w.fenced(ctx, clientv3.OpPut(attemptKey(cluster, name), ""))
	return err
}

func (w *Worker) endAttempts(ctx context.Context, cluster, name string) error {
	_, err := w.fenced(ctx, clientv3.OpDelete(attemptKey(cluster, name)))
	return err
}

// removeAttempt removes what an earlier attempt has stored under a snapshot's name, which can then be used again.
func (w *Worker) removeAttempt(ctx context.Context, store *s3segments.Store, cluster, name string) error {
	if err := w.settled(ctx, notes(cluster, snapshotNote(name))); err != nil {
		return err
	}
	if left, err := hasFiles(ctx, store, name); err != nil || !left {
		return err
	}
	if err := w.note(ctx, cluster, snapshotNote(name)); err != nil {
		return err
	}
	if err := deleteAll(ctx, store, snapshotPrefix(name)); err != nil {
		return err
	}
	return w.finish(ctx, cluster, snapshotNote(name))
}

func hasFiles(ctx context.Context, store *s3segments.Store, name string) (found bool, err error) {
	err = store.List(ctx, snapshotPrefix(name), func(s3segments.ObjectInfo) error { found = true; return nil })
	return found, err
}
