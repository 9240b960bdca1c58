package backup

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

var _ reconcile.EncryptingSnapshotter = (*Worker)(nil)

// Encrypted is the worker for a cluster that is encrypted so.
func (w *Worker) Encrypted(e reconcile.Encryption) reconcile.Snapshotter { return w.encrypted(e) }

func (w *Worker) encrypted(e reconcile.Encryption) *Worker {
	one := *w
	one.encryption = e
	// Snapshots may be plain files, so the bucket is to keep them under the cluster's own key.
	if s := &one.cfg.Store; len(e.Keys) > 0 && strings.HasPrefix(s.Encryption, "aws:kms") {
		if arn, ok := strings.CutPrefix(e.Keys[0], "awskms:"); ok {
			s.KMSKey = arn
			one.cfg.Args = append(slices.Clone(w.cfg.Args), "--store-kms-key", arn) // of two, the last one counts
		}
	}
	return &one
}

// followingLog applies Encryption.SnapshotIfLog. A key in the spec is not enough: only a node that runs with it creates
// a shard's data key, and no node starts once a deletion has begun.
func (w *Worker) followingLog(ctx context.Context, store *s3segments.Store, cluster string) (*Worker, error) {
	if !w.encryption.SnapshotIfLog || w.encryption.Snapshots {
		return w, nil
	}
	t, err := w.cluster(cluster).Topology(ctx)
	if err != nil {
		return nil, err
	}
	keys := keyring.New(nil, store, cluster)
	for _, n := range t.Members() {
		dataKeys, err := keys.Shard(n).Objects(ctx)
		if err != nil {
			return nil, err
		}
		if len(dataKeys) == 0 {
			return w, nil
		}
	}
	sealing := *w
	sealing.encryption.Snapshots = true
	return &sealing, nil
}

// withKeys adds to the arguments of a child that makes a snapshot.
func (w *Worker) withKeys(args ...string) []string {
	keys := slices.Clone(w.encryption.Keys)
	if len(keys) == 0 {
		return args
	}
	for _, k := range w.encryption.Source {
		if !slices.Contains(keys, k) {
			keys = append(keys, k)
		}
	}
	// Left out, it would be as the nodes do, which may not be yet what the snapshot's status says.
	return append(args, "--encryption-key", strings.Join(keys, ","), "--encrypt-snapshots="+strconv.FormatBool(w.encryption.Snapshots))
}

// environment is this process's for a child, which would take the control plane's own key for the
// cluster's.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(kv string) bool { return strings.HasPrefix(kv, "REDOUBT_ENCRYPTION_KEY=") })
}

// scratch is a file without a name: however the process ends, no data is left on the disk.
func (w *Worker) scratch() (*os.File, error) {
	f, err := os.CreateTemp(w.cfg.TempDir, "redoubt-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
