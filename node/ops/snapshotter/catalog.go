package snapshotter

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
)

// listEvery is how often a node lists the snapshots, unless the shard is idle.
const listEvery = 30 * time.Second

// listing describes the newest snapshot that can be read.
type listing struct {
	manifest *snapshot.Manifest // nil: there is none
	damaged  bool               // there is a newer one, which cannot be read
	base     snapshot.Shard     // the one that reaches furthest into the shard's log; zero: there is none
}

// Watch tracks the newest snapshot until ctx ends. It does not report outages of object storage.
func (s *Snapshotter) Watch(ctx context.Context) error {
	catalog := s.openRepo().Catalog()
	tick := time.NewTicker(listEvery)
	defer tick.Stop()
	var listed time.Time
	for {
		if began := time.Now(); s.env.CheckDue(listed) {
			if all, err := catalog.List(ctx); err == nil {
				s.Observe(all)
				listed = began
			}
		}
		select {
		case <-tick.C:
		case <-s.relist:
			listed = time.Time{}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Observe records a listing of the cluster's snapshots, newest first.
func (s *Snapshotter) Observe(all []snapshot.Summary) {
	l := newest(s.cfg.ownSnapshots(all))
	l.base = furthest(all, s.cfg.Shard)
	s.listed.Store(l)
}

// listNow makes Watch list the snapshots at once.
func (s *Snapshotter) listNow() {
	select {
	case s.relist <- struct{}{}:
	default:
	}
}

func newest(all []snapshot.Summary) *listing {
	for i, s := range all { // newest first
		if s.Manifest != nil {
			return &listing{manifest: s.Manifest, damaged: i > 0}
		}
	}
	return &listing{damaged: len(all) > 0}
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
func (c *Config) ownSnapshots(all []snapshot.Summary) []snapshot.Summary {
	if !c.ClusterMode {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(s snapshot.Summary) bool {
		if s.Manifest == nil {
			return false
		}
		_, err := s.Manifest.Find(c.Shard)
		return err != nil
	})
}
