package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/s3segments"
)

// notOthers makes sure that the shard's objects are not those of a cluster in another
// etcd. It is asked before anything is published among them or deleted.
func (s *session) notOthers(ctx context.Context) error {
	if s.etcd == nil || s.store == nil {
		return nil // such a command only reads
	}
	return s.adminShard().CheckOwner(ctx)
}

// whoseFolder adds what to do when the folder is another cluster's.
func whoseFolder(err error) error {
	if !errors.Is(err, s3segments.ErrNotOwner) {
		return err
	}
	return fmt.Errorf("%w.\nTwo clusters cannot share a prefix. If the other cluster should keep it, give this one a different --cluster or\n"+
		"--store. Otherwise, `redoubt recover --keep-etcd` assigns the prefix to this cluster and shuts the other one down;\n"+
		"run it with --dry-run first", err)
}
