package mirror

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// ErrIncomplete reports a mirror that may lack whole shards.
var ErrIncomplete = errors.New("the mirror's first copy is incomplete")

// Recoverable returns the catalog if a cluster's bucket is a plain mirror that no etcd has taken over, and otherwise nil.
// It writes nothing, and c.Etcd may be nil. Error: ErrIncomplete.
func Recoverable(ctx context.Context, c *clusterlog.Cluster) (*Catalog, error) {
	cat, err := unclaimed(ctx, c.Store)
	if cat == nil {
		return nil, err
	}
	if c.Etcd != nil && !cat.Closed {
		if st, err := c.Shard(0).Fence.State(ctx); err != nil {
			return nil, err
		} else if st.Initialized {
			return nil, fmt.Errorf("%s is a mirror, and this etcd already has cluster %s: recover a mirror into an empty etcd", c.Store.URL(""), c.Name)
		}
	}
	if !cat.Filled {
		return nil, fmt.Errorf("%w: let it finish, or delete %s to recover what has arrived", ErrIncomplete, c.Store.URL(catalogPrefix))
	}
	return cat.decrypted(ctx, c.Keys)
}

// Complete stores the rest of the copier's last commit. Until then, the shards of a Recoverable mirror may not fit together.
func Complete(ctx context.Context, own *s3segments.Store) error {
	cat, err := unclaimed(ctx, own)
	if cat == nil {
		return err
	}
	return cat.Staged.store(ctx, own)
}

// TakeOver begins the recovery of a Recoverable mirror. It fences the copier, and restores the users and parameters.
// It can be repeated until Adopt.
func TakeOver(ctx context.Context, c *clusterlog.Cluster) error {
	if err := claim(ctx, c.Store); err != nil {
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

// claim fences a mirror, unless a standby has taken it.
func claim(ctx context.Context, own *s3segments.Store) error {
	cat, err := unclaimed(ctx, own)
	if cat != nil && cat.Term > 0 {
		err = pairstore.Open(own).Append(ctx, pairing.Recovery(strings.ToLower(rand.Text()[:16]), cat.Term, time.Now()))
		if errors.Is(err, s3segments.ErrExists) { // an earlier attempt's record, or a standby's
			cat, err = unclaimed(ctx, own)
		}
	}
	if err != nil {
		return err
	} else if cat == nil {
		return pairing.Refuse("%s now belongs to a standby or a recovered cluster", own.URL(""))
	}
	return Fence(ctx, own, cat.Term)
}

// Adopt ends that recovery. A later one does not bring the mirrored users back.
func Adopt(ctx context.Context, own *s3segments.Store) error {
	cat, err := unclaimed(ctx, own)
	if cat == nil {
		return err
	}
	return adopt(ctx, openJournal(own), cat.Term)
}

// IsMirror reports whether a cluster's folder is a plain mirror that no etcd has taken over.
func IsMirror(ctx context.Context, folder *s3segments.Store) (bool, error) {
	cat, err := unclaimed(ctx, folder)
	return cat != nil, err
}

// unclaimed returns the catalog of such a mirror, or nil. A standby records itself before it uses a folder. One that has
// left its pair may still be running, so its folder stays claimed.
func unclaimed(ctx context.Context, folder *s3segments.Store) (*Catalog, error) {
	cat, err := openJournal(folder).read(ctx, 0)
	if err != nil || cat.Number == 0 || cat.Adopted {
		return nil, err
	}
	switch record, err := pairstore.Latest(ctx, folder); {
	case err != nil, record != nil && !record.IsRecovery():
		return nil, err
	case record == nil && cat.Term > 0: // earlier releases recovered such a mirror without adopting it
		if owner, err := identify(ctx, folder); err != nil || owner != "" {
			return nil, err
		}
	}
	return &cat, nil
}
