package target

import (
	"context"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// CheckOwner verifies that the shard's objects do not belong to a cluster in another etcd. Call it before publishing
// or deleting any.
func (s *Session) CheckOwner(ctx context.Context) error {
	if s.Etcd == nil || s.Store == nil {
		return nil // such a command only reads
	}
	return s.AdminShard().CheckOwner(ctx)
}

// fenceDeletions allows deletions only while the cluster owns its prefix and the parent process holds the fence in
// text. An empty text means that there is no such parent.
func (s *Session) fenceDeletions(text string) error {
	if text == "" {
		s.Conn.BeforeDelete = s.CheckOwner
		return nil
	}
	f, err := reconcile.ParseFence(text)
	if err != nil {
		return fmt.Errorf("%s: %w", reconcile.FenceEnv, err)
	}
	s.Conn.BeforeDelete = func(ctx context.Context) error {
		if s.Etcd == nil {
			return fmt.Errorf("%w: this command does not connect to etcd", f.Lost())
		}
		if err := s.CheckOwner(ctx); err != nil {
			return err
		}
		return s.CheckFence(ctx, f)
	}
	return nil
}

// CheckFence checks the key that the parent process holds. A node's is in its shard's etcd, and a control plane's in main.
func (s *Session) CheckFence(ctx context.Context, f reconcile.Fence) (err error) {
	etcd := s.Etcd
	if strings.HasPrefix(f.Key, etcdkeys.Cluster(s.Conn.Cluster)+etcdkeys.Shards) {
		if etcd, err = s.Fence().Client(ctx); err != nil {
			return err
		}
	}
	return f.Check(ctx, etcd)
}
