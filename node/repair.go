package node

import (
	"context"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/ops/repair"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/wal"
)

// repairBuffer bounds each of a repair's buffers, because it runs in the node's process.
const repairBuffer = 16 << 20

// newRepairer connects a repairer to the node, whose admin does not exist yet.
func newRepairer(n *Node) *repair.Repairer {
	e := n.engine
	return repair.New(repair.Env{
		NodeID: n.cfg.NodeID, Key: n.identity.Key(), Number: n.cfg.Shard, Command: verdict.RepairCommands(n.cfg.Cluster, n.cfg.Shard), Shard: n.shard, Logger: n.log,
		Role: n.Role, DataID: e.DataID.Load, Peers: n.replicas, Changed: n.reregister,
		Standby: func() bool { return !n.region.Mode().Writes() },
		Storage: func(ctx context.Context, may func(context.Context) error) (snapshot.Repair, error) {
			return openForRepair(ctx, n, may)
		},
		StepDown: func() {
			if p := n.leading.Load(); p != nil {
				p.end(fmt.Errorf("%w for a repair", errHandover))
			}
		},
		Withdraw: func() wal.Position {
			n.ready.Store(false)
			defer n.roleChanged()
			e.Interrupt()
			defer e.Unlock()
			engine.Quarantine(e)
			return e.Applied()
		},
		Drop: func() {
			e.Lock()
			defer e.Unlock()
			if at := e.Applied(); at.Seq > 0 {
				n.dropped.Store(&at)
			}
			e.Adopt(keyspace.New(*e.Keyspace().Config()), wal.Position{})
		},
		Dump: func(ctx context.Context, role Role, w io.Writer) (snapshot.Shard, error) {
			return n.admin.DumpAs(ctx, role, w)
		},
	})
}

// openForRepair implements repair.Env.Storage.
func openForRepair(ctx context.Context, n *Node, may func(context.Context) error) (snapshot.Repair, error) {
	need := int64(3 * repairBuffer)
	if snapshotter.TempInMemory() {
		n.engine.Lock()
		need = autosnap.Need(n.engine.Keyspace().MemoryUsed(), true)
		n.engine.Unlock()
	}
	if free := memlimit.Reclaiming(memlimit.Free, need); free < need {
		return snapshot.Repair{}, fmt.Errorf("a repair needs %d MiB of free memory, and %d MiB are free", need>>20, free>>20)
	}
	// The node's own Shard would take these reads for its progress in the log.
	head := etcdfence.Open(n.cfg.Etcd, n.cfg.Cluster, n.cfg.Shard, etcdfence.Options{Spill: n.segments, Logger: n.log})
	source := snapshot.Source{Shard: n.cfg.Shard, Slots: slot.All().String(), Head: head}
	if may == nil { // nothing is published, and etcd may be lost
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, rescueProbe)
		defer cancel()
	}
	t, err := n.shard.Topology(ctx)
	if may == nil {
		err = nil
	}
	if t != nil && t.Shard(n.cfg.Shard) != nil {
		source.Slots = t.Shard(n.cfg.Shard).Initial.String()
	}
	return snapshot.Repair{Source: source, Repo: snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{
		Version: buildinfo.Version(), Logger: n.log, Keys: n.encryption.keys, Encrypt: n.cfg.EncryptSnapshots,
		Parallel: 2, Prefetch: repairBuffer, MergeMemory: repairBuffer, LargestEntry: n.entrySizes.LargestAfter,
		// What cannot be divided may exceed GOMEMLIMIT. Resizing the node instead would restart it, and lose its version.
		HasRoom: func(bytes int64) bool {
			need := bytes + repairBuffer
			return memlimit.Reclaiming(memlimit.Free, need) >= need
		},
		MayPublish: func(ctx context.Context) (err error) {
			if owner := n.owner.Load(); owner != nil {
				err = n.segments.StillOwner(ctx, *owner)
			}
			if err == nil && may != nil {
				err = may(ctx)
			}
			return err
		},
	})}, err
}
