package etcdfence

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// SeedTopology is CreateTopology for a cluster whose shards may have claimed their objects already, as an import
// does before it stores anything. It requires only that s, which must be shard 0, is not initialized.
// Errors: ErrSharded, ErrHasData.
func (s *Shard) SeedTopology(ctx context.Context, shards int) (*Topology, error) {
	if s.id != 0 || shards < 1 || shards > MaxShard+1 {
		return nil, fmt.Errorf("a topology of %d shards cannot be created through shard %d", shards, s.id)
	}
	t := &Topology{ID: newTopologyID()}
	for i, r := range slot.Split(shards) {
		t.Shards = append(t.Shards, ShardEntry{Number: i, State: Active, Initial: slot.SetOf(r)})
	}
	value := mustJSON(t)
	txn := clientv3.OpTxn(
		[]clientv3.Cmp{
			clientv3.Compare(clientv3.CreateRevision(s.folders.topology), "=", 0),
			clientv3.Compare(clientv3.CreateRevision(s.k.sealed), "=", 0),
		},
		[]clientv3.Op{clientv3.OpPut(s.folders.topology, value)},
		[]clientv3.Op{clientv3.OpGet(s.folders.topology)})
	var resp *clientv3.TxnResponse
	err := s.retry(ctx, "create topology", func() (err error) {
		resp, err = s.do(ctx, "put", requestTimeout, txn)
		return err
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("create the topology: %w", err)
	case resp.Succeeded:
		return t, nil
	case kvOf(resp, 0) == nil:
		return nil, ErrHasData
	case string(kvOf(resp, 0).Value) == value:
		return t, nil // an earlier attempt has succeeded
	}
	return nil, fmt.Errorf("%w already", ErrSharded)
}
