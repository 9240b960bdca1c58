package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// automaticPrefix begins the names of automatic snapshots, so that what is left of one that was
// never published can be told from what somebody else is making.
const automaticPrefix = "automatic-"

// AutomaticName is a name for an automatic snapshot of a shard, which sorts by time.
func AutomaticName(shard int, t time.Time) string {
	return automaticOf(shard) + DefaultName(t)
}

func automaticOf(shard int) string { return fmt.Sprintf("%s%04d-", automaticPrefix, shard) }

// Distance is how far a shard's log has come since its newest snapshot.
type Distance struct {
	Newest   *Manifest // that reaches furthest into the log; nil: there is none
	Seq      uint64    // its last entry
	Data     int64     // bytes of its file
	Log      int64     // bytes of the segments behind it
	Segments int       // their number
	// FirstSealed is when the first of them was stored.
	FirstSealed time.Time
}

// Distance looks at listings and manifests only.
func (r *Repo) Distance(ctx context.Context, shard int) (d Distance, err error) {
	all, err := r.listFor(ctx, shard)
	if err != nil {
		return d, err
	}
	return r.distance(ctx, shard, all)
}

// Distances is Distance of several shards. It reads each manifest once.
func (r *Repo) Distances(ctx context.Context, shards []int) (map[int]Distance, error) {
	all, err := r.List(ctx)
	distances := map[int]Distance{}
	for i := 0; err == nil && i < len(shards); i++ {
		distances[shards[i]], err = r.distance(ctx, shards[i], all)
	}
	return distances, err
}

func (r *Repo) distance(ctx context.Context, shard int, all []Summary) (d Distance, err error) {
	for _, s := range all {
		if s.Err != nil {
			continue
		}
		if part, err := s.Manifest.Find(shard); err == nil && (d.Newest == nil || part.Position.Seq > d.Seq) {
			d.Newest, d.Data, d.Seq = s.Manifest, part.RDB.Size, part.Position.Seq
		}
	}
	infos, err := s3segments.NewShard(r.store, shard).ListFrom(ctx, d.Seq+1)
	if d.Segments = len(infos); d.Segments > 0 {
		d.FirstSealed = infos[0].LastModified
	}
	for _, s := range infos {
		d.Log += s.Size
	}
	return d, err
}

// RemoveUnfinished deletes what is left of automatic snapshots of a shard that were never
// published, and returns how many there were. Only who has the place to make them calls it: who
// was making these is dead, or finds that the place is another's before it publishes.
func (r *Repo) RemoveUnfinished(ctx context.Context, shard int) (int, error) {
	files, published := map[string][]string{}, map[string]bool{}
	err := r.store.List(ctx, prefix+automaticOf(shard), func(o s3segments.ObjectInfo) error {
		name, file, ok := nameOf(o.Key)
		if "/"+file == manifestFile {
			published[name] = true
		} else if ok {
			files[name] = append(files[name], o.Key)
		}
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("list unfinished snapshots: %w", err)
	}
	removed := 0
	for name, keys := range files {
		if published[name] {
			continue
		}
		// Published since it was listed?
		if _, err := r.store.Head(ctx, manifestKey(name)); !errors.Is(err, s3segments.ErrNotFound) {
			if err != nil {
				return removed, fmt.Errorf("check snapshot %s: %w", name, err)
			}
			continue
		}
		if err := r.store.Delete(ctx, keys...); err != nil {
			return removed, fmt.Errorf("remove unfinished snapshot %s: %w", name, err)
		}
		removed++
	}
	return removed, nil
}
