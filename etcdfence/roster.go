package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	levels "github.com/redoubtdb/redoubt/wal/level"
)

func (k *keys) roster() string  { return k.shard + etcdkeys.ShardRoster }
func (k *keys) removed() string { return k.shard + etcdkeys.ShardRemoved }

// Roster returns what a primary of the shard last gave to StoreRoster, or "". It tries until ctx ends.
func Roster(ctx context.Context, s *Shard) (string, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.roster()))
	if err != nil {
		return "", fmt.Errorf("read the shard's roster: %w", err)
	}
	if kv := kvOf(resp, 0); kv != nil {
		return string(kv.Value), nil
	}
	return "", nil
}

// StoreRoster stores a list of the shard's nodes that outlasts their registrations (keyring.Roster).
//
// Error: ErrGuard if the term has ended.
func (t *Term) StoreRoster(ctx context.Context, roster string) error {
	_, err := t.s.guarded(ctx, "store the shard's roster", []clientv3.Cmp{t.isLeader()}, clientv3.OpPut(t.s.k.roster(), roster))
	return err
}

// RecordRemoval notes that a node of the shard has exited, and that nothing will start it again. The record expires
// when the node would have left the roster anyway.
func RecordRemoval(ctx context.Context, s *Shard, node string) error {
	l, err := s.conn.grant(ctx, 2*levels.Memory) // the node's registration may outlast it
	if err != nil {
		return fmt.Errorf("record the removal of a node: %w", err)
	}
	hasRoster := clientv3.Compare(clientv3.CreateRevision(s.k.roster()), ">", 0)
	_, err = s.guarded(ctx, "record the removal of a node", []clientv3.Cmp{hasRoster}, clientv3.OpPut(s.k.removed()+node, "", clientv3.WithLease(l.id)))
	if errors.Is(err, ErrGuard) { // the shard was deleted, or its primary is too old to read the record
		return nil
	}
	return err
}

// RemovedNodes returns the IDs that were recently given to RecordRemoval. It tries until ctx ends.
func RemovedNodes(ctx context.Context, s *Shard) ([]string, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.removed(), clientv3.WithPrefix(), clientv3.WithKeysOnly()))
	if err != nil {
		return nil, fmt.Errorf("read the shard's removed nodes: %w", err)
	}
	var ids []string
	for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
		ids = append(ids, strings.TrimPrefix(string(kv.Key), s.k.removed()))
	}
	return ids, nil
}
