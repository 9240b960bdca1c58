package sim

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/snapshottest"
)

func (s *side) keepLog() {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 3*time.Minute)
	defer cancel()
	cluster := admin.Open(clusterlog.Open(s.Admin.Etcd, nil, nil, Cluster, slog.New(slog.DiscardHandler)))
	if r, err := cluster.Shard(0).Repair(ctx, etcdfence.KeepLog, func(string) {}); err != nil || !r.Changed {
		s.t.Fatalf("%+v, %v", r, err)
	}
}

func TestStandbyIsRepairedFromItsBucket(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		// The bucket gets a version that no node has, as after a repair in the primary region.
		b.ok(snapshottest.PublishWrong(b.ctx, b.repo(), b.shard.Fence, "list"))
		b.keepLog()
		b.run("GET list", "wrong")

		a.run("LPUSH list x", ":1")
		a.awaitSealed()
		a.copyTo(b, segmentsFolder)
		b.ok(await(b.ctx, "all nodes have halted", func(ctx context.Context) error {
			nodes, err := b.shard.Fence.Peers(ctx)
			if len(nodes) != len(b.shard.Nodes) || slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return !n.Repair.Halted }) {
				return fmt.Errorf("%+v, %v", nodes, err)
			}
			return nil
		}))
		a.run("INCR k", "2")
		a.awaitSealed()
		a.snapshot("repaired")
		a.copyTo(b, segmentsFolder, snapshotsFolder)
		b.keepLog()
		a.run("INCR k", "3")
		a.syncTo(b)
	})
}
