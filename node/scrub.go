package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// scrubbing is a leader's duty to scrub its shard's objects, and to compare the members of its etcd.
type scrubbing struct {
	scrubber    scrub.Scrubber
	etcdDiffers atomic.Bool
}

// run works until the term's ctx ends. A node without a scrub rate does nothing.
func (s *scrubbing) run(ctx context.Context, n *Node, p *leadership) {
	cfg, shard, log := &n.cfg, n.shard, n.log
	if cfg.Snapshots.ScrubRate == 0 {
		return
	}
	defer s.etcdDiffers.Store(false)
	r, c := &s.scrubber, clusterlog.Open(cfg.Etcd, n.store, nil, cfg.Cluster, log)
	r.Cluster, r.Shard, r.Interval, r.Rate = c, cfg.Shard, cfg.Snapshots.ScrubInterval, cfg.Snapshots.ScrubRate
	r.Replace = func(ctx context.Context) error {
		if p.standby { // the mirror repairs its bucket
			return nil
		}
		if err := recordAnyGap(ctx, n, p); err != nil {
			return err
		}
		if err := shard.RequestSnapshot(ctx, "scrubbing has found damage in object storage"); !errors.Is(err, etcdfence.ErrRepairRunning) {
			return err
		}
		return nil
	}
	r.Replacing = func(ctx context.Context) bool { return publishingSnapshot(ctx, shard) }
	var compared time.Time
	r.AfterPass = func(ctx context.Context) {
		if cfg.ManagedParameters || time.Since(compared) < etcdhash.Every { // a control plane compares them itself
			return
		}
		if etcd, err := shard.Client(ctx); err == nil {
			s.etcdDiffers.Store(etcdhash.Differs(ctx, etcd, log, s.etcdDiffers.Load()))
			compared = time.Now()
		}
	}
	r.Run(ctx)
}

// publishingSnapshot reports whether a snapshot from memory is known to be requested and unfinished.
func publishingSnapshot(ctx context.Context, shard *etcdfence.Shard) bool {
	record, err := shard.Repair(ctx)
	if err != nil || record.Request.Action != etcdfence.PublishSnapshot {
		return false
	}
	nodes, err := shard.Peers(ctx)
	return record.Request.Waiting(time.Now()) || err == nil && record.Request.Running(nodes)
}
