package etcdfence

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Tail is the seq of the last committed entry and the sealed pointer, read linearizably; it tries until ctx ends. known is an
// entry that was committed before the call, or 0: etcd counts from there, so the cost does not grow with
// the head. Errors: ErrDiverged when the log ends before known, ErrNotInitialized.
func (s *Shard) Tail(ctx context.Context, known uint64) (uint64, Sealed, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.sealed),
		clientv3.OpGet(s.k.entry(known), clientv3.WithRange(s.k.logEnd), clientv3.WithCountOnly()))
	if err != nil {
		return 0, Sealed{}, fmt.Errorf("read the log's tail: %w", err)
	}
	sealed, _, err := s.pointers(kvOf(resp, 0), nil)
	count := uint64(resp.Responses[1].GetResponseRange().GetCount())
	switch {
	case err != nil:
		return 0, Sealed{}, fmt.Errorf("read the log's tail: %w", err)
	case sealed == nil:
		return 0, Sealed{}, ErrNotInitialized
	case known <= sealed.Seq:
		return sealed.Seq + count, sealed.Sealed, nil
	case count == 0:
		return 0, Sealed{}, fmt.Errorf("%w: the log ends before entry %d", ErrDiverged, known)
	}
	return known + count - 1, sealed.Sealed, nil
}
