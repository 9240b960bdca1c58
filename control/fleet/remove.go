package fleet

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// RemoveHost unregisters a host that will not return, and tells its nodes to stop. The control plane then replaces
// them without a grace period. A later host may have the same ID. It can be repeated.
func (f *Fleet) RemoveHost(ctx context.Context, host string) error {
	if err := etcdfence.CheckName(host); err != nil {
		return fmt.Errorf("fleet: %w", err)
	}
	// The lease stays, because an agent that loses it registers again.
	deletes := []clientv3.Op{clientv3.OpDelete(hostKey(host)), clientv3.OpDelete(drainingKey(host)), clientv3.OpDelete(unfitKey(host))}
	if _, err := f.txn(ctx, "remove host", nil, deletes, nil); err != nil {
		return err
	}
	assigned, err := f.Assignments(ctx, host)
	if err != nil {
		return err
	}
	for _, a := range assigned {
		if a.Goal == Stop {
			continue
		}
		a.Goal, a.Generation = Stop, a.Generation+1
		if err := f.Apply(ctx, nil, Change{Host: host, Node: a.Node, Assign: &a}); err != nil {
			return err
		}
	}
	return nil
}
