package restore

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim"
)

// A resharding checks for restores before it writes the topology, so one can begin in between.
func TestRestoreThatBeganBeforeTheClusterWasShardedResumes(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := &shard{t: t, Shard: sim.Start(t, sim.Options{Nodes: 1, Log: t.Output(), Configure: func(c *node.Config) {
			c.ClusterEnabled, c.PrimaryListen, c.ReaderListen, c.SentinelListen = true, "", "", ""
		}})}
		s.Restorer = Open(clusterlog.Open(s.Admin.Etcd, s.Admin.Store, nil, sim.Cluster, nil), 0, Primary{Dial: s.dial})
		s.must(s.AwaitHealthy(t.Context()))
		s.do("SET a 1", "SET b 2", "FLUSHALL")
		p := s.plan(Request{BeforeFlush: true})
		l := s.client()
		defer l.close()
		s.must(l.connect(t.Context()))
		_, err := l.conn.Do("LIVERESTORE", "BEGIN", p.Summary.Basis.ID, strconv.Itoa(p.Summary.Steps()), p.Summary.Basis.encode())
		s.must(err)

		_, err = s.Fence.UpdateTopology(t.Context(), func(top *etcdfence.Topology) error {
			top.Shards = append(top.Shards, etcdfence.ShardEntry{Number: 1, State: etcdfence.Joining})
			return nil
		})
		s.must(err)
		ctx, joined := context.WithTimeout(t.Context(), time.Minute)
		defer joined()
		var owned slot.Set
		ended := s.Fence.WatchSlots(ctx, func(all etcdfence.Slots) {
			if all[0] != nil {
				owned = all[0].Owned()
				joined()
			}
		})
		if owned != slot.All() {
			t.Fatalf("the shard has not published its slots: %v", ended)
		}

		resumed, err := s.Resume(t.Context(), nil)
		s.must(err)
		defer resumed.Close()
		if result, err := resumed.Apply(t.Context(), nil); err != nil || result.State != Finished || result.Created != 2 {
			t.Fatalf("%+v, %v", result, err)
		}
		s.expect("GET a", "1")
		s.expect("GET b", "2")
	})
}
