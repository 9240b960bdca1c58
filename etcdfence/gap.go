package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// Gap records that object storage has lacked entries that a starting node needed. It outlasts the snapshot that makes
// up for them, until an operator acknowledges it.
type Gap struct {
	// First and Last enclose all entries that were missing since the last acknowledgement.
	First uint64    `json:"first"`
	Last  uint64    `json:"last"`
	Found time.Time `json:"found"` // when the first of them were noticed
}

// ErrGapChanged refuses the acknowledgement of a gap that has grown since it was read.
var ErrGapChanged = errors.New("more entries were found missing in the meantime")

func (k *keys) gap() string { return k.shard + etcdkeys.ShardGap }

// Gap returns the shard's unacknowledged gap, or nil.
func (s *Shard) Gap(ctx context.Context) (*Gap, error) {
	g, _, err := s.readGap(ctx)
	return g, err
}

// readGap also returns the guard that the record is unchanged.
func (s *Shard) readGap(ctx context.Context) (*Gap, []clientv3.Cmp, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.gap()))
	if err != nil {
		return nil, nil, fmt.Errorf("read the record of a gap in the log: %w", err)
	}
	unchanged := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(s.k.gap()), "<", resp.Header.Revision+1)}
	kv := kvOf(resp, 0)
	if kv == nil {
		return nil, unchanged, nil
	}
	var g Gap
	_ = json.Unmarshal(kv.Value, &g) // a damaged record still warns, and can be acknowledged
	return &g, unchanged, nil
}

// RecordGap adds missing entries to the record. Error: ErrGuard if the record has just changed, or the shard was deleted.
func (s *Shard) RecordGap(ctx context.Context, first, last uint64) error {
	was, unchanged, err := s.readGap(ctx)
	if err != nil {
		return err
	}
	next := Gap{First: first, Last: last, Found: time.Now().UTC()}
	if was != nil {
		if was.First <= first && last <= was.Last {
			return nil
		}
		next = Gap{First: min(first, was.First), Last: max(last, was.Last), Found: was.Found}
	}
	shardExists := clientv3.Compare(clientv3.CreateRevision(s.k.sealed), ">", 0)
	_, err = s.guarded(ctx, "record a gap in the log", append(unchanged, shardExists), clientv3.OpPut(s.k.gap(), mustJSON(next)))
	return err
}

// AcknowledgeGap removes the record if it is still the one that the caller has seen. Error: ErrGapChanged.
func (s *Shard) AcknowledgeGap(ctx context.Context, seen Gap) error {
	g, unchanged, err := s.readGap(ctx)
	if err != nil {
		return err
	}
	if g == nil {
		return nil
	}
	if g.First != seen.First || g.Last != seen.Last {
		return ErrGapChanged
	}
	_, err = s.guarded(ctx, "acknowledge a gap in the log", unchanged, clientv3.OpDelete(s.k.gap()))
	if errors.Is(err, ErrGuard) {
		return ErrGapChanged
	}
	return err
}
