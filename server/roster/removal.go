package roster

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
)

// BeginRemoval marks a machine for removal, and revokes all join tokens, which it may know. The caller holds the Lock.
func BeginRemoval(ctx context.Context, etcd *clientv3.Client, m Machine) error {
	m.Removing = true
	_, err := etcd.Txn(ctx).Then(put(m), clientv3.OpDelete(tokensPrefix, clientv3.WithPrefix())).Commit()
	return err
}

// FinishRemoval deletes a machine's etcd users, and then replaces its record with a tombstone.
func FinishRemoval(ctx context.Context, etcd *clientv3.Client, m Machine) error {
	if err := errors.Join(etcdauth.RevokeHost(ctx, etcd, m.Name), etcdauth.RevokeControl(ctx, etcd, m.ID)); err != nil {
		return err
	}
	_, err := etcd.Txn(ctx).Then(clientv3.OpDelete(machinesPrefix+m.Name), clientv3.OpPut(removedPrefix+m.ID, m.Name)).Commit()
	return err
}

// RemovedAt returns the revision of a machine's tombstone, or 0.
func RemovedAt(ctx context.Context, etcd *clientv3.Client, id string) (int64, error) {
	r, err := etcd.Get(ctx, removedPrefix+id)
	if err != nil || len(r.Kvs) == 0 {
		return 0, err
	}
	return r.Kvs[0].ModRevision, nil
}

// Removed returns the IDs of the machines that this etcd has tombstones for.
func Removed(ctx context.Context, etcd *clientv3.Client) (ids []string, _ error) {
	r, err := etcd.Get(ctx, removedPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	for _, kv := range r.Kvs {
		ids = append(ids, string(kv.Key[len(removedPrefix):]))
	}
	return ids, nil
}

// Absence says that an etcd does not list a machine. The zero value says nothing.
type Absence struct {
	Generation int   `json:"generation"`
	RemovedAt  int64 `json:"removed_at,omitempty"` // the revision of its tombstone, if there is one
}

// ProvesRemoval decides for the machine id, which last saw itself in known. That etcd may be an old copy, so it takes a
// record of the decision: a tombstone that is newer than known, or the mark in known itself.
func (a Absence) ProvesRemoval(id string, known View) bool {
	self, _ := known.ByID(id)
	return a.Generation == known.Generation && (a.RemovedAt > known.Revision || self.Removing)
}

// ErrRemoved ends a server, and a command that waits for it, once its machine has been removed.
var ErrRemoved = Refusal("this server was removed from its installation, and has deleted its data and keys; `redoubt server --join` adds it again")
