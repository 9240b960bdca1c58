package node

import (
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
	"github.com/redoubtdb/redoubt/node/ops/verifier"
	"github.com/redoubtdb/redoubt/snapshot"
)

// witnessMemory bounds both the keys and the segments that a node holds while it rebuilds its shard from storage.
const witnessMemory = 16 << 20

// newVerifier connects a verifier to the node.
func newVerifier(n *Node) *verifier.Verifier {
	return verifier.New(verifier.Env{
		Cluster: n.cfg.Cluster, NodeID: n.cfg.NodeID, Started: n.engine.Started(), Settings: &n.settings.verify, Logger: n.log,
		Lock: n.engine, Point: &n.engine.SumPoint, DataID: n.engine.DataID.Load,
		Shard: n.shard, Ring: n.encryption.ring, TempInMemory: snapshotter.TempInMemory,
		FreeMemory: func(need int64) int64 { return memlimit.Reclaiming(memlimit.Free, need) },
		Room:       func(need int64) int64 { return memlimit.Reclaiming(memlimit.Room, need) },
		Peers: func() []etcdfence.NodeInfo {
			if peers := n.peers.Load(); peers != nil {
				return *peers
			}
			return nil
		},
		Storage: func(hasRoom func(int64) bool) snapshot.Reader {
			// The node's own Shard would take these reads for its progress in the log.
			head := etcdfence.Open(n.cfg.Etcd, n.cfg.Cluster, n.cfg.Shard, etcdfence.Options{Spill: n.segments, Logger: n.log})
			repo := snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{
				Logger: n.log, Keys: n.encryption.keys, MergeMemory: witnessMemory, Prefetch: witnessMemory, Parallel: 1,
				HasRoom: hasRoom, LargestEntry: n.entrySizes.LargestAfter,
			})
			return snapshot.Reader{Repo: repo, Source: snapshot.Source{Shard: n.cfg.Shard, Head: head}}
		},
		Outage: func() error {
			if o, down := n.store.Outage(); down {
				return fmt.Errorf("object storage is unavailable: %s", o.Reason())
			}
			return nil
		},
	})
}

func setVerifyInterval(_ *engine.Engine, s *settings, v config.Value) error {
	s.verifyInterval = v.Text
	s.verify.Interval.Store(v.Int)
	return nil
}
