package live

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// maxSegments is how many of a shard's segments are named.
const maxSegments = 60

// logsAtOnce is how many shards are listed concurrently.
const logsAtOnce = 16

// Storage is what a cluster has in object storage.
type Storage struct {
	Snapshots []Snapshot `json:"snapshots,omitempty"` // newest first
	Logs      []Log      `json:"logs,omitempty"`
	Error     string     `json:"error,omitempty"` // why the rest is not whole
}

// Snapshot is one that is published, whoever made it.
type Snapshot struct {
	Name   string    `json:"name"`
	Time   time.Time `json:"time,omitzero"` // that its data is of
	Source string    `json:"source,omitempty"`
	Keys   int       `json:"keys"`
	Bytes  int64     `json:"bytes"`
	Error  string    `json:"error,omitempty"` // why it cannot be used
}

// Log is the sealed log of a shard. Only the segments behind its newest snapshot are counted, which a node
// that starts has to read: to list all would take the longer, the longer the log is kept.
type Log struct {
	Shard          int       `json:"shard"`
	RestorableFrom time.Time `json:"restorable_from,omitzero"`
	Segments       int       `json:"segments"`
	Bytes          int64     `json:"bytes"`
	Newest         []Segment `json:"newest,omitempty"` // oldest first
}

// Segment is one object of a Log.
type Segment struct {
	First uint64    `json:"first"`
	Last  uint64    `json:"last"`
	Bytes int64     `json:"bytes"`
	Time  time.Time `json:"time"`
}

// Storage returns what a cluster has in object storage. That this does not answer is a finding, not an error.
func (v *Viewer) Storage(ctx context.Context, cluster string) (Storage, error) {
	return v.cluster(cluster).storage.get(ctx)
}

func (c *viewed) readStorage(ctx context.Context) (s Storage, err error) {
	l, err := c.layout.get(ctx)
	if err != nil {
		return s, err
	}
	if err := c.list(ctx, l.shards, &s); err != nil {
		s.Error = err.Error()
	}
	return s, nil
}

func (c *viewed) list(ctx context.Context, shards []Shard, into *Storage) (err error) {
	if cfg := c.viewer.objects; cfg.URL == "" {
		return errors.New("this control plane has no object storage configured")
	} else if c.store == nil {
		cfg.Cluster = c.name
		if c.store, err = s3segments.OpenStore(ctx, cfg); err != nil {
			return err
		}
	}
	history := clusterlog.Open(c.viewer.etcd, c.store, nil, c.name, c.viewer.log)
	summaries, err := history.Snapshots.List(ctx)
	if err != nil {
		return err
	}
	var covered map[int]uint64
	into.Snapshots, covered = snapshotsOf(summaries)
	var from time.Time // a sharded cluster is restored as a whole
	available := slices.DeleteFunc(slices.Clone(shards), func(s Shard) bool { return s.Error != "" })
	if len(available) == len(shards) {
		layout, err := history.Layout(ctx)
		if layout.Sharded() {
			from, err = history.RestorableFrom(ctx, layout, 0)
		}
		if err != nil {
			return err
		}
	}
	logs := make([]Log, len(available))
	var reads errgroup.Group
	reads.SetLimit(logsAtOnce)
	for i, s := range available {
		reads.Go(func() (err error) {
			logs[i], err = c.listSegments(ctx, s, covered[s.Shard])
			if logs[i].RestorableFrom = from; err != nil || s.Membership != nil || s.Tail == 0 {
				return err
			}
			logs[i].RestorableFrom, err = history.RestorableFrom(ctx, clusterlog.Standalone(s.Shard), 0)
			return err
		})
	}
	if err = reads.Wait(); err == nil {
		into.Logs = logs
	}
	return err
}

// snapshotsOf also returns up to which entry they cover each shard's log.
func snapshotsOf(summaries []snapshot.Summary) (all []Snapshot, covered map[int]uint64) {
	covered = map[int]uint64{}
	for _, sum := range summaries {
		if err := cmp.Or(sum.Err, sum.Damage); err != nil {
			all = append(all, Snapshot{Name: sum.Name, Error: err.Error()})
			continue
		}
		s := Snapshot{Name: sum.Name, Time: sum.Manifest.AsOf(), Source: cmp.Or(sum.Manifest.Source, "requested")}
		for _, part := range sum.Manifest.Shards {
			s.Keys, s.Bytes = s.Keys+part.Keys, s.Bytes+part.RDB.Size
			covered[part.Shard] = max(covered[part.Shard], part.Position.Seq)
		}
		all = append(all, s)
	}
	slices.SortStableFunc(all, func(a, b Snapshot) int { return b.Time.Compare(a.Time) })
	return all, covered
}

func (c *viewed) listSegments(ctx context.Context, s Shard, after uint64) (Log, error) {
	log := Log{Shard: s.Shard}
	if s.Sealed <= after {
		return log, nil
	}
	infos, err := s3segments.NewShard(c.store, s.Shard).ListRange(ctx, after+1, s.Sealed)
	for _, i := range infos {
		if i.Last > after {
			log.Segments, log.Bytes = log.Segments+1, log.Bytes+i.Size
			log.Newest = append(log.Newest[max(0, len(log.Newest)+1-maxSegments):], Segment{i.First, i.Last, i.Size, i.LastModified})
		}
	}
	return log, err
}
