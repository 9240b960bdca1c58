package snapshot

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/wal"
)

// storedHead is the empty head of a log that ends in object storage.
type storedHead etcdfence.State

func (h *storedHead) State(context.Context) (etcdfence.State, error) { return etcdfence.State(*h), nil }

func (h *storedHead) ReadHead(_ context.Context, from, _ uint64, _ func(*wal.Entry, int) error) error {
	if from <= h.Tail {
		return etcdfence.ErrTrimmed
	}
	return nil
}

// headOrStored returns head if etcd has the shard. Otherwise, or if head is nil, the log ends with its last segment
// or snapshot, and the sealed pointer has the time at which that was stored. A removed shard's etcd may be lost.
func (r *Repo) headOrStored(ctx context.Context, shard int, head Head) (Head, error) {
	if head != nil {
		if state, err := head.State(ctx); err != nil || state.Initialized {
			return head, err
		}
	}
	all, err := RequireReadable(r.listFor(ctx, shard))
	if err != nil {
		return nil, err
	}
	var end Recovered
	for _, c := range partsOf(all, shard) {
		end.Position, end.EntryTime = c.shard.Position, c.manifest.CreatedAt
	}
	segments := r.ShardObjects(shard)
	infos, err := segments.ListFrom(ctx, max(end.Position.Seq, 1))
	if err != nil {
		return nil, err
	}
	last := 0
	for i, s := range infos {
		if end.EpochBase = max(end.EpochBase, s.Epoch); s.Last >= infos[last].Last {
			last = i
		}
	}
	if len(infos) > 0 && infos[last].Last > end.Position.Seq {
		pos, err := segments.PositionAt(ctx, infos[last], infos[last].Last)
		if err != nil {
			return nil, err
		}
		end.Position, end.EntryTime, end.segment = Position(pos), infos[last].LastModified, infos[last].Key
	}
	end.EpochBase = max(end.EpochBase, end.Position.Epoch)
	return &storedHead{Initialized: true, Sealed: end.Sealed(end.EntryTime), Tail: end.Position.Seq}, nil
}

// PastHead returns head if etcd has the shard. A removed shard's etcd may be lost, and its log then ends where
// object storage says, even after a clean-up.
func (r *Repo) PastHead(ctx context.Context, shard int, head Head) (Head, error) {
	head, err := r.headOrStored(ctx, shard, head)
	if _, stored := head.(*storedHead); err != nil || !stored {
		return head, err
	}
	t, err := r.Tombstone(ctx, shard)
	if t != nil {
		end := Recovered{Position: t.Position}
		head = &storedHead{Initialized: true, Sealed: end.Sealed(t.Time), Tail: t.Position.Seq}
	}
	return head, err
}
