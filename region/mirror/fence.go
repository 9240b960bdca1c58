package mirror

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// Fence stops the copiers of all terms up to term from writing to a bucket. It does nothing once a later term has begun.
func Fence(ctx context.Context, own *s3segments.Store, term uint64) error {
	return openJournal(own).update(ctx, 0, func(c *Catalog) error {
		if c.Term <= term {
			c.Term, c.Closed = term, true
		}
		return nil
	})
}

// End returns the end of a shard's log in a bucket: its furthest snapshot, and the segments that follow without a gap.
// The result has no EpochBase.
func End(ctx context.Context, store *s3segments.Store, shard int) (end etcdfence.Sealed, _ error) {
	bases, err := snapshot.Bases(ctx, snapshot.Open(store, store.Cluster(), snapshot.Options{}), shard, math.MaxUint64)
	if err != nil {
		return end, err
	}
	if len(bases) > 0 {
		part, err := bases[0].Find(shard)
		if err != nil {
			return end, err
		}
		end = sealedAt(wal.Position(part.Position), "", part.EntryTime)
	}
	return extend(ctx, s3segments.NewShard(store, shard), end)
}

func sealedAt(p wal.Position, segment string, at time.Time) etcdfence.Sealed {
	return etcdfence.Sealed{Seq: p.Seq, Epoch: p.Epoch, Chain: p.Chain, Segment: segment, Time: at.UTC()}
}

// extend moves an end past the segments that follow it.
func extend(ctx context.Context, log *s3segments.Shard, end etcdfence.Sealed) (etcdfence.Sealed, error) {
	infos, err := log.ListRange(ctx, end.Seq+1, math.MaxUint64)
	if err != nil {
		return end, err
	}
	chain, err := s3segments.Chain(infos, end.Seq+1, s3segments.Extent(infos, end.Seq+1))
	if len(chain) == 0 {
		return end, err
	}
	h, err := log.Header(ctx, last(chain))
	return sealedAt(h.End, last(chain).Key, h.Created), err
}

// Sweep moves the segments that arrived late to aside/late-<epochBase>/. The shard's own log continues after point with
// epochs above epochBase, so it is safe at any later time.
func Sweep(ctx context.Context, own *s3segments.Store, shard int, point uint64, epochBase int64) error {
	log, aside := s3segments.NewShard(own, shard), own.Folder(fmt.Sprintf("%slate-%d", bucketkeys.Aside, epochBase))
	infos, err := log.ListRange(ctx, point+1, math.MaxUint64)
	if err != nil {
		return err
	}
	for _, s := range infos {
		if s.Epoch > epochBase {
			continue
		}
		o, err := readObject(ctx, own, s.Key)
		if err == nil {
			err = o.store(ctx, aside)
		}
		if err == nil {
			err = own.Delete(ctx, s.Key)
		}
		if err != nil && !errors.Is(err, s3segments.ErrNotFound) {
			return err
		}
	}
	return nil
}

func readObject(ctx context.Context, from *s3segments.Store, key string) (*object, error) {
	info, err := from.Head(ctx, key)
	if err != nil {
		return nil, err
	}
	body, err := from.Get(ctx, key)
	return &object{key, body, info.Metadata}, err
}

func listKeys(ctx context.Context, store *s3segments.Store, prefix string) (keys []string, err error) {
	err = store.List(ctx, prefix, func(o s3segments.ObjectInfo) error {
		keys = append(keys, o.Key)
		return nil
	})
	return keys, err
}
