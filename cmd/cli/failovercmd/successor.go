package failovercmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/mover"
)

// fitSuccessor applies the control plane's checks of a replica to a failover that goes through etcd directly.
func fitSuccessor(ctx context.Context, s *target.Session, to string, force bool) (string, error) {
	shard, unreachable := s.AdminShard(), mover.Unreachable(home.Find())
	reachable, err := shard.ReachableSuccessor(ctx, to, unreachable)
	if err != nil {
		return "", err
	}

	state, err := shard.State(ctx)
	if err != nil || state.Leader == nil { // the failover itself reports a missing primary
		return reachable, err
	}
	hosts, err := fleet.Open(s.Etcd, fleet.Options{}).Overview(ctx)
	if err != nil {
		return "", err
	}

	fit, err := shard.ReachableSuccessor(ctx, to, func(ctx context.Context, n etcdfence.NodeInfo) string {
		return cmp.Or(mover.WithoutBucket(hosts, n.ID, state.Leader.NodeID), unreachable(ctx, n))
	})
	switch {
	case err == nil:
		return fit, nil
	case force:
		return reachable, nil
	}
	return "", fmt.Errorf("%w, or use --force", err)
}
