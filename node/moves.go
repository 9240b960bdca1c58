package node

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/coord/movedriver"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// slotsBeforeRecovery returns the slots that a recovered shard of a sharded cluster has started with, if it has
// lost all its entries about slots. Otherwise it returns nil. A shard that was never recovered asks nobody.
func (n *Node) slotsBeforeRecovery(ctx context.Context, term *etcdfence.Term) (*migration.State, error) {
	if !n.cfg.clusterMode() || term.Sealed().EpochBase == 0 {
		return nil, nil
	}
	if st, _, _ := n.engine.Moves.Ownership(); st != nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, term.LeaseLeft())
	defer cancel()
	t, err := n.shard.Topology(ctx)
	if err != nil || t == nil || !t.Has(n.cfg.Shard) || n.cfg.Shard != 0 && n.load.keys.Load() > 0 {
		return nil, err
	}
	return migration.Initial(n.cfg.Shard, t.Shard(n.cfg.Shard).Initial), nil
}

// moveSlots takes the shard's part in moves until the term ends.
func (n *Node) moveSlots(ctx context.Context, p *leadership) {
	if !n.cfg.clusterMode() {
		return
	}
	track, stop := n.metrics.Slots.Measure(ctx, n.cfg.Shard, n.engine.Router.Usage)
	defer stop()
	err := movedriver.Run(ctx, movedriver.Config{
		Shard: n.cfg.Shard, Moves: &n.engine.Moves, Log: n.engine,
		Cluster: n.shard.Cluster, Term: p.term, Source: n.moveSource, Logger: n.log,
		Requests: track,
		Mismatch: n.metrics.Slots.CountMismatch,
		Released: n.metrics.Slots.NoteRelease,
		Crowded: func() bool {
			h := p.headUse()
			return h.committed+h.queued > h.limit/2
		},
		Outage: func() bool {
			_, down := p.away()
			return down
		},
	})
	n.log.Debug("slot migration has stopped with the term", "err", err)
}

// moveSource opens another shard's snapshots and log.
func (n *Node) moveSource(shard int) movedriver.Source {
	n.engine.Lock()
	limits := *n.engine.Keyspace().Config()
	n.engine.Unlock()
	cluster := clusterlog.Open(n.cfg.Etcd, n.store, n.encryption.keys, n.cfg.Cluster, n.log)
	return movedriver.Source{Shard: cluster.Shard(shard), Limits: limits}
}
