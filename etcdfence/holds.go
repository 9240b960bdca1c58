package etcdfence

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Holds asks whether a place that was applied is one of the shard's log: nil;
// ErrDiverged, when the log ends before or has another entry there; ErrTrimmed, when
// that is sealed and etcd cannot tell any more.
func (s *Shard) Holds(ctx context.Context, applied wal.Position) error {
	return s.holds(ctx, applied, backoff.Backoff{})
}

func (s *Shard) holds(ctx context.Context, applied wal.Position, b backoff.Backoff) error {
	resp, err := s.readAfter(ctx, b, nil, clientv3.OpGet(s.k.sealed), clientv3.OpGet(s.k.entry(applied.Seq)))
	if err != nil {
		return fmt.Errorf("follow log: %w", err)
	}
	sealed, _, err := s.pointers(kvOf(resp, 0), nil)
	if err != nil {
		return fmt.Errorf("follow log: %w", err)
	}
	if sealed == nil {
		return fmt.Errorf("follow log: %w", ErrNotInitialized)
	}
	var at *wal.Entry
	if kv := kvOf(resp, 1); kv != nil {
		if at, err = s.header(kv); err != nil {
			return fmt.Errorf("follow log: %w", err)
		}
	}
	return onLog(applied, sealed.Sealed, at)
}
