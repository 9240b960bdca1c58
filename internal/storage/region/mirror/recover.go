package mirror

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
	"github.com/redoubtdb/redoubt/s3segments"
)

// ErrIncomplete reports a mirror that may lack whole shards.
var ErrIncomplete = errors.New("the mirror's first copy is incomplete")

// Recoverable returns the catalog if a cluster's bucket is a plain mirror that no etcd has taken over, and otherwise nil.
// c.Etcd may be nil. Error: ErrIncomplete.
func Recoverable(ctx context.Context, c *clusterlog.Cluster) (*Catalog, error) {
	cat, err := openJournal(c.Store).read(ctx, 0)
	if err != nil || !cat.unclaimed() {
		return nil, err
	}
	if c.Etcd != nil && !cat.Closed {
		if st, err := c.Shard(0).Fence.State(ctx); err != nil {
			return nil, err
		} else if st.Initialized {
			return nil, fmt.Errorf("%s is a mirror, and this etcd already has cluster %s: recover a mirror into an empty etcd", c.Store.URL(""), c.Name)
		}
	}
	if err := cat.Staged.store(ctx, c.Store); err != nil { // even a rehearsal needs the copier's last commit whole
		return nil, err
	}
	if !cat.Filled {
		return nil, fmt.Errorf("%w: let it finish, or delete %s to recover what has arrived", ErrIncomplete, c.Store.URL(catalogPrefix))
	}
	return cat.decrypted(ctx, c.Keys)
}

// TakeOver begins the recovery of a Recoverable mirror. It fences the copier, and restores the users and parameters.
// It can be repeated until Adopt.
func TakeOver(ctx context.Context, c *clusterlog.Cluster) error {
	if err := Fence(ctx, c.Store, 0); err != nil {
		return fmt.Errorf("stop the mirror: %w", err)
	}
	if err := backoff.Sleep(ctx, fenceAge); err != nil { // after which no upload begins
		return err
	}
	w, err := newWriter(ctx, c, nil)
	if err != nil {
		return err
	}
	cat, err := Recoverable(ctx, c)
	if cat == nil {
		return err
	}
	w.number = cat.Number
	return w.putSettings(ctx, cat.Settings)
}

// Adopt ends that recovery. A later one does not bring the mirrored users back.
func Adopt(ctx context.Context, own *s3segments.Store) error { return adopt(ctx, openJournal(own), 0) }

// IsMirror reports whether a cluster's folder is a plain mirror that no etcd has taken over.
func IsMirror(ctx context.Context, folder *s3segments.Store) (bool, error) {
	cat, err := openJournal(folder).read(ctx, 0)
	return cat.unclaimed(), err
}

func (c Catalog) unclaimed() bool { return c.Number > 0 && c.Term == 0 && !c.Adopted }
