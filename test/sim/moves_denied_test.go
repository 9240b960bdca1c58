package sim

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node"
)

// denyingKV refuses the transactions that have certain operations, as etcd does for a role that lacks a permission.
type denyingKV struct {
	clientv3.KV
	denies func(clientv3.Op) bool
}

func (kv denyingKV) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if _, ops, _ := op.Txn(); slices.ContainsFunc(ops, kv.denies) {
		return clientv3.OpResponse{}, rpctypes.ErrPermissionDenied
	}
	return kv.KV.Do(ctx, op)
}

func denying(denies func(clientv3.Op) bool) ShardedOptions {
	return ShardedOptions{Shards: 2, Configure: func(cfg *node.Config) { cfg.Etcd.KV = denyingKV{cfg.Etcd.KV, denies} }}
}

// publishesHandover reports whether an operation publishes a fence, or a target's answer to it.
func publishesHandover(op clientv3.Op) bool {
	return op.IsPut() && bytes.Contains(op.KeyBytes(), []byte("/slots/")) &&
		(bytes.Contains(op.ValueBytes(), []byte(migration.Fenced)) || bytes.Contains(op.ValueBytes(), []byte(migration.Ready)))
}

func TestSourceAbortsInTimeWhilePublishingIsDenied(t *testing.T) {
	var allowed atomic.Bool
	withMoves(t, denying(func(op clientv3.Op) bool { return !allowed.Load() && publishesHandover(op) }), func(c *moveTest) {
		c.run(0, 0, "SET {b}k v")
		fenced, id := c.when(0, migration.Fenced), c.request(0, 1, 0)
		c.wait(fenced)
		began := time.Now()
		if c.want(0, "GET {b}k", "v"); time.Since(began) > 3*time.Second {
			c.t.Errorf("the slot was held for %v", time.Since(began))
		}
		allowed.Store(true)
		c.finish(id, etcdfence.MoveDone)
		c.want(1, "GET {b}k", "v")
	})
}

func TestNewPrimaryAbortsAFenceWhileReadingMovesIsDenied(t *testing.T) {
	var allowed, published atomic.Bool
	denies := func(op clientv3.Op) bool {
		if publishesHandover(op) && bytes.Contains(op.ValueBytes(), []byte(migration.Fenced)) {
			published.Store(true)
		}
		return !allowed.Load() && (publishesHandover(op) || published.Load() && op.IsGet() && bytes.HasSuffix(op.KeyBytes(), []byte("/moves/")))
	}
	withMoves(t, denying(denies), func(c *moveTest) {
		c.run(0, 0, "SET {b}k v")
		first, fenced := c.primary(0), c.when(0, migration.Fenced)
		id := c.request(0, 1, 0)
		c.wait(fenced)
		time.Sleep(time.Second) // virtual: the fence is committed, and not yet overdue
		first.Kill()
		time.Sleep(10 * time.Second)
		c.want(0, "GET {b}k", "v")
		allowed.Store(true)
		c.finish(id, etcdfence.MoveDone)
		c.want(1, "GET {b}k", "v")
	})
}
