package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// ErrRegionalKey reports a master key that is lost together with its region.
var ErrRegionalKey = errors.New("the master key is a single-Region KMS key, so the mirror could not be read after the loss of its region")

// regional reports whether a master key's ID names a KMS key that cannot be replicated.
func regional(id string) bool {
	return strings.HasPrefix(id, "awskms:") && !strings.Contains(id, ":key/mrk-")
}

// checkMasterKeys examines each member's newest data key, which opens all earlier ones. Error: ErrRegionalKey.
func checkMasterKeys(ctx context.Context, c *clusterlog.Cluster) error {
	t, err := readTopology(ctx, c)
	if err != nil {
		return err
	}
	for _, n := range t.Members() {
		r, err := newestKey(ctx, c.Store, n)
		if err != nil {
			return err
		}
		if regional(r.Wrapped.Key) {
			return fmt.Errorf("%w: shard %d uses %s. Change to a multi-Region key (key/mrk-...) or a key file first", ErrRegionalKey, n, r.Wrapped.Key)
		}
	}
	return nil
}

// newestKey returns a record of generation 0 if the shard has no data key.
func newestKey(ctx context.Context, store *s3segments.Store, shard int) (none keyring.Record, _ error) {
	keys, err := listKeys(ctx, store, bucketkeys.DataKeys(shard))
	if err != nil || len(keys) == 0 {
		return none, err
	}
	b, err := store.Get(ctx, last(keys))
	if err != nil {
		return none, err
	}
	return keyring.ParseRecord(b)
}

// copyKeys passes a shard's data keys that are newer than the destination's to store. Error: ErrOtherHistory.
func copyKeys(ctx context.Context, from, to *s3segments.Store, shard int, store func(context.Context, *object) error) error {
	keys, err := listKeys(ctx, from, bucketkeys.DataKeys(shard))
	if err != nil || len(keys) == 0 {
		return err
	}
	have, err := listKeys(ctx, to, bucketkeys.DataKeys(shard))
	if err != nil {
		return err
	}
	if len(have) > 0 {
		if err := compareKey(ctx, from, to, last(have)); err != nil {
			return err
		}
	}
	for _, key := range keys {
		if key <= last(have) {
			continue
		}
		o, err := readObject(ctx, from, key)
		if err == nil {
			_, err = keyring.ParseRecord(o.Body)
		}
		if err == nil {
			err = store(ctx, o)
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", key, err)
		}
	}
	return nil
}

func compareKey(ctx context.Context, from, to *s3segments.Store, key string) error {
	theirs, err := to.Get(ctx, key)
	if err != nil {
		return err
	}
	ours, err := from.Get(ctx, key)
	if errors.Is(err, s3segments.ErrNotFound) || err == nil && !bytes.Equal(ours, theirs) {
		return fmt.Errorf("%w: the source does not have the data key %s", ErrOtherHistory, to.URL(key))
	}
	return err
}

func (d *destination) copyKeys(ctx context.Context, shard int) error {
	return copyKeys(ctx, d.Source.Store, d.To, shard, d.commit)
}
