package fleet

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// Unfitness is what a server has found wrong with its own host.
type Unfitness = spec.Unfitness

// Unfitness returns a host's mark, or nil if it has none.
func (f *Fleet) Unfitness(ctx context.Context, host string) (*Unfitness, error) {
	t := newTable[*Unfitness](f, unfitPrefix, nil)
	_, err := t.Sync(ctx)
	return t.values[host], err
}

// SetUnfitness marks a host as unfit, or as fit again for nil. The mark outlives the host's agent and its nodes.
func (f *Fleet) SetUnfitness(ctx context.Context, host string, u *Unfitness) error {
	if err := etcdfence.CheckName(host); err != nil {
		return fmt.Errorf("fleet: %w", err)
	}

	op := clientv3.OpDelete(unfitKey(host))
	if u != nil {
		op = clientv3.OpPut(unfitKey(host), encode(u))
	}
	_, err := f.txn(ctx, "mark host", nil, []clientv3.Op{op}, nil)
	return err
}
