package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// failoverPoll is how often Failover checks for the new primary.
const failoverPoll = 20 * time.Millisecond

// FailoverResult is the outcome of a planned failover.
type FailoverResult struct {
	Shard   int     `json:"shard"`
	From    Primary `json:"from"`
	To      Primary `json:"to"`
	Changed bool    `json:"changed"` // false if the requested node was already the primary
	TookMs  int64   `json:"took_ms"`
}

// Failover asks the primary to step down in favor of the replica with the ID to, or of any replica
// if to is empty. It waits until the new primary serves or ctx ends. A named node keeps the role until
// the next failover, whatever follow-etcd-leader says, even if it was the primary already.
func (s Shard) Failover(ctx context.Context, to string) (*FailoverResult, error) {
	fence := s.Fence
	st, err := s.State(ctx)
	if err != nil {
		return nil, err
	}
	if st.Leader == nil {
		return nil, fmt.Errorf("shard %d has no primary to fail over from: %w", s.Number, etcdfence.ErrNoLeader)
	}
	r := &FailoverResult{Shard: s.Number, From: primaryOf(st.Leader), To: primaryOf(st.Leader)}
	if st.Leader.NodeID == to {
		if err := fence.RequestHandover(ctx, etcdfence.Handover{To: to, Epoch: st.Leader.Epoch, Cause: etcdfence.CausePin}); err != nil {
			return nil, err
		}
		return r, nil
	}
	nodes, err := fence.Peers(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkSuccessor(s.cluster.Name, nodes, s.Number, st.Leader.NodeID, to); err != nil {
		return nil, err
	}
	began := time.Now()
	if err := fence.RequestHandover(ctx, etcdfence.Handover{To: to}); err != nil {
		return nil, err
	}
	next, err := awaitPrimary(ctx, fence, st.Leader.Epoch)
	if err != nil {
		return nil, fmt.Errorf("%s was asked to step down as primary of shard %d: %w; the request expires automatically", st.Leader.NodeID, s.Number, err)
	}
	r.To, r.Changed, r.TookMs = primaryOf(next), true, time.Since(began).Milliseconds()
	if err := checkOutcome(s.Number, st.Leader.NodeID, to, next.NodeID); err != nil {
		return nil, err
	}
	return r, nil
}

// checkOutcome returns an error unless the winner of the next term is the requested node or, without one, any other.
func checkOutcome(shard int, from, to, winner string) error {
	switch {
	case to != "" && winner != to:
		return fmt.Errorf("%s became the primary of shard %d instead of %s, which may have lagged too far behind", winner, shard, to)
	case winner == from:
		return fmt.Errorf("%s became the primary of shard %d again, because no replica took over in time: try again", winner, shard)
	}
	return nil
}

// ReachableSuccessor returns the argument for Failover that avoids the replicas against which unreachable has evidence.
func (s Shard) ReachableSuccessor(ctx context.Context, to string, unreachable func(context.Context, etcdfence.NodeInfo) string) (string, error) {
	nodes, err := s.Fence.Peers(ctx)
	if err != nil {
		return "", err
	}
	return reachableSuccessor(nodes, to, func(n etcdfence.NodeInfo) string { return unreachable(ctx, n) })
}

func reachableSuccessor(nodes []etcdfence.NodeInfo, to string, unreachable func(etcdfence.NodeInfo) string) (string, error) {
	var reachable []etcdfence.NodeInfo
	var refusal error
	for _, n := range nodes {
		if n.Role != etcdfence.RoleReplica || to != "" && n.ID != to {
			continue
		}
		if why := unreachable(n); why != "" {
			refusal = fmt.Errorf("node %s cannot become the primary, because %s: repair the network or the firewall of its machine", n.ID, why)
		} else {
			reachable = append(reachable, n)
		}
	}
	switch {
	case refusal == nil:
		return to, nil
	case len(reachable) == 0:
		return "", refusal
	}
	return slices.MinFunc(reachable, func(a, b etcdfence.NodeInfo) int { return cmp.Compare(a.Unreliability(), b.Unreliability()) }).ID, nil
}

// checkSuccessor returns an error if the node to, or with an empty to every node, is unable to take over.
func checkSuccessor(cluster string, nodes []etcdfence.NodeInfo, shard int, leader, to string) error {
	var ready, others, refused []string
	for _, n := range nodes {
		if n.Shard != shard || n.ID == leader {
			continue
		}
		if (to == "" || n.ID == to) && n.Repair.Quarantine != "" {
			refused = append(refused, quarantineText(cluster, n))
		}
		others = append(others, n.ID)
		if (to == "" || n.ID == to) && n.Clock.Outvoted() {
			refused = append(refused, n.ClockProblem()+": correct it before the node becomes the primary")
		} else if n.Role == etcdfence.RoleReplica {
			ready = append(ready, n.ID)
		}
	}
	switch {
	case to == "" && len(ready) > 0 || slices.Contains(ready, to):
		return nil
	case len(refused) > 0:
		return errors.New(strings.Join(refused, "\n"))
	case to != "" && slices.Contains(others, to):
		return fmt.Errorf("node %s is still loading the data and cannot take over yet", to)
	case to != "":
		return fmt.Errorf("shard %d has no replica %q (its replicas: %s): %w", shard, to, cmp.Or(strings.Join(others, ", "), "none"), ErrNotFound)
	case len(others) > 0:
		return fmt.Errorf("no replica of shard %d can take over yet; still loading the data: %s", shard, strings.Join(others, ", "))
	}
	return fmt.Errorf("shard %d has no replica to fail over to", shard)
}

// awaitPrimary waits until a node leads under a later epoch and reports that it serves.
func awaitPrimary(ctx context.Context, fence *etcdfence.Shard, after int64) (*etcdfence.Leader, error) {
	tick := time.NewTicker(failoverPoll)
	defer tick.Stop()
	for {
		st, err := fence.State(ctx)
		if err == nil && st.Leader != nil && st.Leader.Epoch > after {
			var serves bool
			if serves, err = reportsPrimary(ctx, fence, st.Leader.NodeID); serves {
				return st.Leader, nil
			}
		}
		if err != nil && ctx.Err() == nil {
			return nil, err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if why := context.Cause(ctx); !errors.Is(why, context.Canceled) {
				return nil, why
			}
			return nil, ctx.Err()
		}
	}
}

func reportsPrimary(ctx context.Context, fence *etcdfence.Shard, id string) (bool, error) {
	nodes, err := fence.Peers(ctx)
	return slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool {
		return n.ID == id && n.Role == etcdfence.RolePrimary
	}), err
}
