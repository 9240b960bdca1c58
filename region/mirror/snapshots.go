package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// mirroredMark is the user metadata that tells a copied manifest from one that was created at the destination.
const mirroredMark = "mirrored"

func marked(metadata map[string]string) map[string]string {
	with := map[string]string{mirroredMark: "true"}
	maps.Copy(with, metadata)
	return with
}

func unmarked(metadata map[string]string) map[string]string {
	without := maps.Clone(metadata)
	delete(without, mirroredMark)
	return without
}

// routine reports whether nodes or a control plane have created a snapshot of a shard by themselves. Any other is a backup.
func routine(m *snapshot.Manifest) bool {
	return !m.Cut && (m.Source == snapshot.Automated || strings.HasPrefix(m.Name, "automatic."))
}

// temporary reports whether a snapshot exists only while a new cluster is created from it.
func temporary(m *snapshot.Manifest) bool { return strings.HasPrefix(m.Name, "restore.") }

// unusable reports whether it is pointless to copy a snapshot again.
func unusable(err error) bool {
	return errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, snapshot.ErrNotFound) || errors.Is(err, snapshot.ErrNameTaken)
}

// retryUnreadable is long because each attempt downloads a snapshot up to its unreadable part.
const retryUnreadable = 5 * time.Minute

// snapshotCopier copies the snapshots that the destination's logs cover.
type snapshotCopier struct {
	*destination
	logs *logCopier

	turn      turn
	source    *snapshot.Catalog
	handled   map[string]time.Time // creation times of the source's snapshots that need no further request
	postponed map[string]time.Time // when to try unreadable snapshots again
}

// covers reports whether a snapshot adds nothing to the destination's logs.
func (r *reach) covers(m *snapshot.Manifest) bool {
	return !slices.ContainsFunc(m.Shards, func(s snapshot.Shard) bool {
		if r.drained[s.Shard] {
			return !m.Cut
		}
		return s.Position.Seq > r.ends[s.Shard]
	})
}

func (c *snapshotCopier) copy(ctx context.Context) error {
	if err := c.turn.take(ctx); err != nil {
		return err
	}
	defer c.turn.release()
	reached := c.logs.reached.Load()
	if reached == nil {
		return nil
	}
	all, err := c.source.List(ctx)
	if err != nil {
		return err
	}
	c.handled, c.postponed = stillListed(c.handled, all), stillListed(c.postponed, all)
	for _, s := range all {
		m := s.Manifest
		if errors.Is(s.Err, snapshot.ErrNewerFormat) {
			return s.Err
		}
		if s.Err != nil || temporary(m) || c.handled[m.Name].Equal(m.CreatedAt) || time.Now().Before(c.postponed[m.Name]) || !reached.covers(m) {
			continue
		}
		if err := c.handle(ctx, m); errors.Is(err, s3segments.ErrUnreadable) {
			c.log.Warn("postponing the copy of a snapshot", "snapshot", m.Name, "err", err)
			c.postponed[m.Name] = time.Now().Add(retryUnreadable)
			continue
		} else if unusable(err) {
			c.log.Warn("skipping a snapshot", "err", err)
		} else if err != nil {
			return err
		}
		c.handled[m.Name] = m.CreatedAt
	}
	return nil
}

// stillListed returns a copy of times without the snapshots that are gone.
func stillListed(times map[string]time.Time, all []snapshot.Summary) map[string]time.Time {
	kept := map[string]time.Time{}
	for _, s := range all {
		if at, ok := times[s.Name]; ok {
			kept[s.Name] = at
		}
	}
	return kept
}

func (c *snapshotCopier) handle(ctx context.Context, m *snapshot.Manifest) error {
	if wanted, err := c.wanted(ctx, m); !wanted || err != nil {
		return err
	}
	err := c.copySnapshot(ctx, m, func(ctx context.Context, o *object) error {
		if err := c.checkFence(ctx); err != nil {
			return err
		}
		return o.store(ctx, c.To)
	})
	if err != nil || routine(m) {
		return err
	}
	return c.update(ctx, catalogAge, func(cat *Catalog) error {
		all, err := c.source.List(ctx)
		cat.Copied = stillListed(cat.Copied, all)
		cat.Copied[m.Name] = m.CreatedAt
		return err
	})
}

// wanted is false for any snapshot that the destination has had, whether or not it still has it.
func (c *snapshotCopier) wanted(ctx context.Context, m *snapshot.Manifest) (bool, error) {
	if routine(m) {
		part := m.Shards[0]
		bases, err := snapshot.Bases(ctx, c.repo, part.Shard, math.MaxUint64)
		if len(bases) == 0 {
			return true, err
		}
		newest, err := bases[0].Find(part.Shard)
		replaces := m.FromNode && m.CreatedAt.After(bases[0].CreatedAt) // a damaged one, perhaps at the same entry
		return err == nil && (newest.Position.Seq < part.Position.Seq || replaces && newest.Position == part.Position), err
	}
	if now := time.Now(); c.Retention.expired(m, now) {
		return false, bucketclock.CheckCleanUp(ctx, c.To, now) // the copier does not come back to one that it has skipped
	}
	if c.Term > 0 { // it may have come from there before a switchover
		received, err := openJournal(c.Source.Store).read(ctx, 0)
		if err != nil || received.hasCopied(m) {
			return false, err
		}
	}
	cat, err := c.catalog(ctx)
	return !cat.Copied[m.Name].Equal(m.CreatedAt), err
}

// copySnapshot copies a snapshot's data keys and files, and passes its manifest to publish.
func (d *destination) copySnapshot(ctx context.Context, m *snapshot.Manifest, publish func(context.Context, *object) error) error {
	var logged time.Time
	progress := func(p snapshot.Progress) {
		if time.Since(logged) > progressEvery {
			logged = time.Now()
			d.log.Info("copying a snapshot to the mirror", "snapshot", m.Name, "shard", p.Shard, "phase", p.Phase, "bytes", p.Bytes, "total", p.TotalBytes)
		}
	}
	job := snapshot.Copy{To: d.To, TempDir: d.TempDir, Progress: progress}
	mark := func(ctx context.Context, o *object) error {
		return publish(ctx, &object{o.Key, o.Body, marked(o.Metadata)})
	}
	if err := copySnapshot(ctx, d.Source, m, job, d.commit, mark); !errors.Is(err, snapshot.ErrNameTaken) {
		return err
	}
	job.Name = datedName(m.Name, m.CreatedAt)
	d.log.Info("the mirror retains another snapshot of this name, so the copy gets a new one", "snapshot", m.Name, "copy", job.Name)
	return copySnapshot(ctx, d.Source, m, job, d.commit, mark)
}

// datedName is the name of a copy whose own is taken. It has at most 100 characters, as snapshot.CheckName requires.
func datedName(name string, created time.Time) string {
	return fmt.Sprintf("%.79s.%s", name, snapshot.DefaultName(created))
}

// hasCopied reports whether a snapshot in the catalog's own bucket is the copy of a backup.
func (c Catalog) hasCopied(m *snapshot.Manifest) bool {
	for name, created := range c.Copied {
		if created.Equal(m.CreatedAt) && (m.Name == name || m.Name == datedName(name, created)) {
			return true
		}
	}
	return false
}

func copySnapshot(ctx context.Context, from *clusterlog.Cluster, m *snapshot.Manifest, job snapshot.Copy, storeKey, publish func(context.Context, *object) error) error {
	for _, s := range m.Shards {
		if s.Encrypted == nil {
			continue
		}
		if err := copyKeys(ctx, from.Store, job.To, s.Shard, storeKey); err != nil {
			return err
		}
	}
	job.From = from.Snapshots
	job.Publish = func(ctx context.Context, key string, body []byte, metadata map[string]string) error {
		return publish(ctx, &object{key, body, metadata})
	}
	return job.Run(ctx, m)
}

// CopySnapshot copies one snapshot to job.To, with the data keys that it needs. It uses no etcd. It refuses the folder of
// a cluster or a mirror, where the snapshot would count as part of the log.
func CopySnapshot(ctx context.Context, from *clusterlog.Cluster, name string, job snapshot.Copy) (*snapshot.Manifest, error) {
	m, err := from.Snapshots.Show(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, prefix := range []string{catalogPrefix, bucketkeys.Owners(0)} {
		if keys, err := listKeys(ctx, job.To, prefix); err != nil {
			return nil, err
		} else if len(keys) > 0 {
			return nil, fmt.Errorf("%s belongs to a cluster or a mirror: copy the snapshot to another prefix", job.To.URL(""))
		}
	}
	store := func(ctx context.Context, o *object) error { return o.store(ctx, job.To) }
	return m, copySnapshot(ctx, from, m, job, store, store)
}
