package node

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
)

// snapshotLookEvery is how often a node looks which snapshot is the newest, for
// INFO and metrics, unless the shard is idle.
const snapshotLookEvery = 30 * time.Second

// seenSnapshot is the newest snapshot that can be read.
type seenSnapshot struct {
	manifest *snapshot.Manifest // nil: there is none
	damaged  bool               // there is a newer one, which cannot be read
	base     snapshot.Shard     // the one that reaches furthest into the shard's log; zero: there is none
}

// snapshotAge is that of the newest snapshot; -1 s when there is none.
func (n *Node) snapshotAge() time.Duration {
	if s := n.snapshot.Load(); s != nil && s.manifest != nil {
		return time.Since(s.manifest.AsOf())
	}
	return -time.Second
}

// watchSnapshots keeps the newest snapshot in view until ctx ends. That
// object storage is away is noticed elsewhere.
func (n *Node) watchSnapshots(ctx context.Context) error {
	catalog := snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Logger: n.log}).Catalog()
	tick := time.NewTicker(snapshotLookEvery)
	defer tick.Stop()
	var listed time.Time
	for {
		if began := time.Now(); n.checkDue(listed) {
			if all, err := catalog.List(ctx); err == nil {
				seen := newest(n.ownSnapshots(all))
				seen.base = furthest(all, n.cfg.Shard)
				n.snapshot.Store(seen)
				listed = began
			}
		}
		select {
		case <-tick.C:
		case <-n.newSnapshot:
			listed = time.Time{}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// lookForSnapshots has watchSnapshots look at once.
func (n *Node) lookForSnapshots() {
	select {
	case n.newSnapshot <- struct{}{}:
	default:
	}
}

func newest(all []snapshot.Summary) *seenSnapshot {
	for i, s := range all { // newest first
		if s.Manifest != nil {
			return &seenSnapshot{manifest: s.Manifest, damaged: i > 0}
		}
	}
	return &seenSnapshot{damaged: len(all) > 0}
}

// furthest returns the part of a snapshot that a node of the shard would start from.
func furthest(all []snapshot.Summary, shard int) (base snapshot.Shard) {
	for _, s := range all {
		if s.Err != nil {
			continue
		}
		if part, err := s.Manifest.Find(shard); err == nil && part.Position.Seq >= base.Position.Seq {
			base = *part
		}
	}
	return base
}

// ownSnapshots leaves out the snapshots that hold only other shards, which say nothing about this one's backups.
func (n *Node) ownSnapshots(all []snapshot.Summary) []snapshot.Summary {
	if !n.cfg.clusterMode() {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(s snapshot.Summary) bool {
		if s.Manifest == nil {
			return false
		}
		_, err := s.Manifest.Find(n.cfg.Shard)
		return err != nil
	})
}
