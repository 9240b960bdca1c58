package backup

import (
	"context"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// History finds the changes of a key, as changes.Source.History does. keys are the cluster's master keys.
func (r *Reader) History(ctx context.Context, cluster string, keys []string, o changes.HistoryOptions, fn func(*changes.Change) error) (logread.Searched, error) {
	store, ring, err := r.Open(ctx, cluster, keys)
	if err != nil {
		return logread.Searched{}, err
	}
	defer store.Close()
	return changes.NewSource(r.w.history(cluster, store, ring), firstShard).History(ctx, o, fn)
}

// Lost lists the writes that a promotion has lost, as changes.Source.Lost does. keys are the cluster's master keys.
func (r *Reader) Lost(ctx context.Context, cluster string, keys []string, promotion uint64, o changes.Options, fn func(*changes.Change) error) (*changes.LostReport, error) {
	store, ring, err := r.Open(ctx, cluster, keys)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	return changes.NewSource(r.w.history(cluster, store, ring), firstShard).Lost(ctx, promotion, o, fn)
}

// Open returns a cluster's objects and the data keys that its master keys unwrap. The caller closes the store.
func (r *Reader) Open(ctx context.Context, cluster string, keys []string) (*s3segments.Store, *keyring.Keys, error) {
	master, err := masterkey.OpenWithFormer(keys)
	if err != nil {
		return nil, nil, err
	}
	store, _, err := r.w.on(ctx, cluster, live)
	if err != nil {
		return nil, nil, err
	}
	return store, keyring.New(master, store, cluster), nil
}

// history opens the log and the snapshots of a cluster. keys may be nil.
func (w *Worker) history(cluster string, store *s3segments.Store, keys *keyring.Keys) *clusterlog.Cluster {
	return clusterlog.Open(w.cfg.Etcd, store, keys, cluster, w.log)
}
