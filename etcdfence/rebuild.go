package etcdfence

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/wal"
)

// ErrChanged: the shard is not as it was read, or a node has begun to use it.
var ErrChanged = errors.New("etcdfence: the shard was modified concurrently")

// Rebuild gives a shard that nobody leads another sealed pointer, in one transaction that
// compares all that was read of it. The head stays when the pointer stays where it is in
// the log, and goes when the shard is to go on from another place: the caller has put
// aside what it holds. next.EpochBase must be past every epoch ever used. The shard keeps its Mode.
//
// Errors: ErrLeaderExists, ErrNotInitialized, ErrChanged.
func (s *Shard) Rebuild(ctx context.Context, was State, next Sealed) error {
	switch {
	case !was.Initialized:
		return fmt.Errorf("rebuild shard: %w", ErrNotInitialized)
	case was.Leader != nil:
		return fmt.Errorf("rebuild shard: %w: node %s", ErrLeaderExists, was.Leader.NodeID)
	case next.EpochBase < max(next.Epoch, was.Sealed.EpochBase):
		return fmt.Errorf("rebuild shard: %w: epoch base %d", wal.ErrEpoch, next.EpochBase)
	}
	next.Mode = was.Sealed.Mode
	value := mustJSON(next)
	ops := []clientv3.Op{clientv3.OpPut(s.k.sealed, value)}
	if next.Position() != was.Sealed.Position() {
		ops = append(ops,
			clientv3.OpDelete(s.k.log, clientv3.WithRange(s.k.logEnd)),
			clientv3.OpDelete(s.k.verify(), clientv3.WithPrefix()),
			clientv3.OpDelete(s.k.pieces, clientv3.WithRange(s.k.piecesEnd)))
	}
	// An entry is only ever added after the last one, and trimmed with the pointer.
	txn := clientv3.OpTxn([]clientv3.Cmp{
		clientv3.Compare(clientv3.CreateRevision(s.k.leader), "=", 0),
		clientv3.Compare(clientv3.ModRevision(s.k.sealed), "=", was.SealedRev),
		clientv3.Compare(clientv3.CreateRevision(s.k.entry(was.Tail+1)), "=", 0),
	}, ops, []clientv3.Op{clientv3.OpGet(s.k.sealed)})
	var resp *clientv3.TxnResponse
	err := s.retry(ctx, "rebuild shard", func() (err error) {
		resp, err = s.do(ctx, "put", requestTimeout, txn)
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("rebuild shard: %w", err)
	case resp.Succeeded:
		return nil
	}
	if kv := kvOf(resp, 0); kv != nil && string(kv.Value) == value {
		return nil // an earlier try of this call went through
	}
	return fmt.Errorf("rebuild shard: %w", ErrChanged)
}
