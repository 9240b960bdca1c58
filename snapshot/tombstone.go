package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// Tombstone stands for the log of a shard that resharding has removed. A clean-up stores it before it deletes that
// log, so that a recovery can tell such a shard from one whose objects are lost.
type Tombstone struct {
	Shard    int       `json:"shard"`
	Position Position  `json:"position"` // of the log's last entry
	Time     time.Time `json:"time"`     // the shard has had no slots since
}

// Tombstone returns a shard's tombstone, or nil if it has none. Error: ErrDamaged.
func (r *Repo) Tombstone(ctx context.Context, shard int) (*Tombstone, error) {
	// Depending on the right to list, S3 answers the GET of a missing object with 403, which would keep nodes from starting.
	if found, err := r.objects(ctx, bucketkeys.Tombstone(shard)); len(found) == 0 {
		return nil, err
	}
	b, err := r.store.Get(ctx, bucketkeys.Tombstone(shard))
	if err != nil {
		return nil, err
	}
	t := &Tombstone{Shard: -1}
	if err := json.Unmarshal(b, t); err != nil || t.Shard != shard {
		return nil, fmt.Errorf("%w: %s does not describe shard %d", ErrDamaged, r.store.URL(bucketkeys.Tombstone(shard)), shard)
	}
	return t, nil
}

func (r *Repo) putTombstone(ctx context.Context, t Tombstone) error {
	b, err := json.Marshal(t)
	if err != nil {
		return err
	}
	if err := r.o.MayPublish(ctx); err != nil {
		return err
	}
	err = r.store.Put(ctx, bucketkeys.Tombstone(t.Shard), append(b, '\n'), s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{
		"kind": "removed shard", "engine": "redoubt", "cluster": r.cluster,
	}})
	if errors.Is(err, s3segments.ErrExists) {
		return nil
	}
	return err
}
