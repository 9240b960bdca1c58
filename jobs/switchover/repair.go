package switchover

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// A repair is a snapshot, not a log entry, so a standby that has the whole log can still hold the rejected data.
// A switchover therefore waits until that snapshot is mirrored, and the standby's nodes were verified against it.

// sinceRepair returns the names of a shard's newest repair and of all later snapshots, the repair last. It is empty without a repair.
func sinceRepair(ctx context.Context, repo *snapshot.Repo, shard int) (names []string, _ error) {
	bases, err := snapshot.Bases(ctx, repo, shard, math.MaxUint64)
	for _, m := range bases {
		if names = append(names, m.Name); m.Supersedes {
			return names, nil
		}
	}
	return nil, err
}

// repairObstacle names a shard of the primary region that has yet to be repaired.
func repairObstacle(ctx context.Context, c *clusterlog.Cluster) (string, error) {
	nodes, err := c.Fence.Nodes(ctx)
	for _, n := range nodes {
		if n.Repair.Disputed || n.Repair.Halted {
			return fmt.Sprintf("the data of %s differs from the log; first run %s", n.ID, verdict.RepairCommands(c.Name, n.Shard)), nil
		}
	}
	return "", err
}

// checkRepairsMirrored fails while the other bucket has only snapshots from before a repair.
func (r *Region) checkRepairsMirrored(ctx context.Context, shards []pairing.Shard) error {
	c := r.cfg.Cluster
	return inParallel(len(shards), func(i int) error {
		names, err := sinceRepair(ctx, c.Snapshots, shards[i].Shard)
		if len(names) == 0 {
			return err
		}
		mirrored, err := snapshot.Bases(ctx, snapshot.Open(r.cfg.Other, c.Name, snapshot.Options{}), shards[i].Shard, math.MaxUint64)
		if err == nil && !slices.ContainsFunc(mirrored, func(m *snapshot.Manifest) bool { return slices.Contains(names, m.Name) }) {
			err = fmt.Errorf("snapshot %s is not mirrored yet", names[len(names)-1])
		}
		return err
	})
}

// checkRepairsVerified fails unless the standby's nodes were found to have the data of every repair in its bucket.
func checkRepairsVerified(ctx context.Context, c *clusterlog.Cluster, shards []pairing.Shard) error {
	return inParallel(len(shards), func(i int) error {
		n := shards[i].Shard
		names, err := sinceRepair(ctx, c.Snapshots, n)
		if len(names) == 0 {
			return err
		}
		found, err := verdict.Read(ctx, c.Shard(n).Fence)
		if v := found.Last; err == nil && (v == nil || v.Differs() || !slices.Contains(names, v.Storage.Snapshot)) {
			err = fmt.Errorf("shard %d may lack the repair %s; run `redoubt repair --cluster %s --shard %[1]d --keep log` in the standby", n, names[len(names)-1], c.Name)
		}
		return err
	})
}

// repairWarnings names the repairs that a promoted standby might serve without. They must not delay a promotion.
func repairWarnings(ctx context.Context, c *clusterlog.Cluster, shards []pairing.Shard) fitness.Findings {
	warnings := make(fitness.Findings, len(shards))
	_ = inParallel(len(shards), func(i int) error { // each error is a warning
		if shards[i].Mode == pairing.ModeAbsent { // its nodes will load the newest snapshot
			return nil
		}
		if err := checkRepairsVerified(ctx, c, shards[i:i+1]); err != nil {
			warnings[i] = fitness.Finding{Severity: fitness.Warning, Message: "this region may serve data that a repair has rejected: " + err.Error()}
		}
		return nil
	})
	return slices.DeleteFunc(warnings, func(w fitness.Finding) bool { return w.Message == "" })
}
