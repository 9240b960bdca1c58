package etcdfence

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// dataKeys is the folder whose last key holds the newest wrapped data key.
func (k *keys) dataKeys() string { return k.shard + etcdkeys.ShardDataKeys }

// DataKey is the newest record that PublishDataKey was given; nil: none.
func (s *Shard) DataKey(ctx context.Context) ([]byte, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.dataKeys(), clientv3.WithLastKey()...))
	if err != nil {
		return nil, fmt.Errorf("read the shard's data key: %w", err)
	}
	if kv := kvOf(resp, 0); kv != nil {
		return kv.Value, nil
	}
	return nil, nil
}

// PublishDataKey tells the shard's nodes of a wrapped data key that object storage has, in place of earlier generations.
// It needs no term: object storage has decided which key a generation is, and one that comes late hides no newer one.
// Of a shard that etcd does not know nothing is stored.
func (s *Shard) PublishDataKey(ctx context.Context, generation uint32, record []byte) error {
	key := fmt.Sprintf("%s%010d", s.k.dataKeys(), generation)
	return s.retry(ctx, "publish data key", func() error {
		_, err := s.do(ctx, "put", requestTimeout, clientv3.OpTxn(
			[]clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(key), "=", 0), clientv3.Compare(clientv3.CreateRevision(s.k.sealed), ">", 0)},
			[]clientv3.Op{clientv3.OpPut(key, string(record)), clientv3.OpDelete(s.k.dataKeys(), clientv3.WithRange(key))}, nil))
		return err
	})
}

// WatchDataKey calls fn with what DataKey returns, now and when it may have changed, until ctx ends. It survives etcd
// being away.
func (s *Shard) WatchDataKey(ctx context.Context, fn func(record []byte)) error {
	return s.watchFolder(ctx, s.k.dataKeys(), func(records map[string]string) {
		newest := ""
		for name := range records {
			newest = max(newest, name)
		}
		fn([]byte(records[newest]))
	})
}
