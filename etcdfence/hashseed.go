package etcdfence

import (
	"context"
	"crypto/rand"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// HashSeed returns the secret from which the nodes of a shard seed their hash tables, and creates it if
// necessary. It tries until ctx ends. The secret must not be logged or shown to clients or relays: nodes also derive
// the key of their login proofs from it.
//
// A shard keeps a copy of the cluster's secret. So its nodes reload without the main etcd, and still
// agree with each other after main has lost its data.
//
// Error: ErrGuard if the shard is not initialized.
func HashSeed(ctx context.Context, s *Shard) (string, error) {
	own := s.k.shard + etcdkeys.ShardHashSeed
	resp, err := s.read(ctx, clientv3.OpGet(own), clientv3.OpGet(s.k.sealed))
	switch {
	case err != nil:
		return "", fmt.Errorf("read the hash seed: %w", err)
	case kvOf(resp, 0) != nil:
		return string(kvOf(resp, 0).Value), nil
	case kvOf(resp, 1) == nil:
		return "", fmt.Errorf("create the hash seed: %w", ErrGuard)
	}
	secret, err := s.Cluster.proposeHashSeed(ctx, etcdkeys.Cluster(s.Cluster.name)+etcdkeys.HashSeed, rand.Text())
	if err != nil {
		return "", err
	}
	return s.proposeHashSeed(ctx, own, secret, exists(s.k.sealed))
}

// ExistingHashSeed is HashSeed without any write. It returns "" if the shard has no secret yet.
func ExistingHashSeed(ctx context.Context, s *Shard) (string, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.shard+etcdkeys.ShardHashSeed))
	if err != nil {
		return "", fmt.Errorf("read the hash seed: %w", err)
	}
	if kv := kvOf(resp, 0); kv != nil {
		return string(kv.Value), nil
	}
	return "", nil
}

// proposeHashSeed writes a key unless it exists, and returns its value.
func (c *conn) proposeHashSeed(ctx context.Context, key, secret string, guards ...clientv3.Cmp) (string, error) {
	create := clientv3.OpTxn([]clientv3.Cmp{exists(key)}, nil, []clientv3.Op{clientv3.OpPut(key, secret)})
	resp, err := c.guarded(ctx, "create the hash seed", guards, create, clientv3.OpGet(key))
	if err != nil {
		return "", err
	}
	return string(kvOf(resp, 1).Value), nil
}
