package mirror

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// Retention says what a mirror keeps, whatever the source deletes.
type Retention struct {
	// Keep is how many of each shard's newest snapshots stay, with the log after them. 0 disables the clean-up.
	Keep int
	// Log is the window for point-in-time recovery.
	Log snapshot.Retention
	// Backups is how long named snapshots and those of all shards stay. 0: until they are removed by hand.
	Backups time.Duration
}

// DefaultRetention outlasts the source's default, so that a mistake there can be undone from the mirror.
var DefaultRetention = Retention{Keep: 2, Log: snapshot.Retention{For: 7 * 24 * time.Hour}, Backups: 35 * 24 * time.Hour}

// expired reports whether a backup is past its retention.
func (r Retention) expired(m *snapshot.Manifest, now time.Time) bool {
	return r.Keep > 0 && r.Backups > 0 && now.Sub(m.CreatedAt) > r.Backups
}

var errHole = errors.New("a segment is missing from the mirror: run `redoubt verify --only storage`, and create a snapshot if that cannot repair it")

// cleanUp applies the retention. A deletion that is delayed past a fence removes nothing that the kept snapshots need.
func (d *destination) cleanUp(ctx context.Context) error {
	if d.Retention.Keep == 0 {
		return nil
	}
	cat, err := d.catalog(ctx)
	if err != nil || !cat.Filled {
		return err
	}
	if inUse, err := d.dropAbandonedStages(ctx); inUse || err != nil {
		return err
	}
	head := func(n int) snapshot.Head { return mirroredHead{d.Source.Shard(n).Fence, d.To, n} }
	o := snapshot.GCOptions{
		Keep: d.Retention.Keep, Retention: d.Retention.Log, Quick: true,
		Heads: map[int]snapshot.Head{}, Removed: snapshot.RemovedShards(cat.Topology, head),
	}
	for _, n := range cat.Topology.Members() {
		o.Heads[n] = head(n)
	}
	plan, err := d.repo.PlanGC(ctx, o)
	if errors.Is(err, snapshot.ErrNoVerified) || errors.Is(err, s3segments.ErrMissing) {
		return nil // until enough snapshots follow the start of the log, or its last gap
	} else if errors.Is(err, snapshot.ErrEtcdBehind) { // mirroredHead, which stands for etcd here, ends at the hole
		return errHole
	} else if err != nil {
		return err
	}
	if err := d.spareBackups(ctx, plan); err != nil || plan.Objects() == 0 {
		return err
	}
	if err := bucketclock.CheckCleanUp(ctx, d.To, plan.CreatedAt); err != nil {
		return err
	}
	if err := d.checkFence(ctx); err != nil {
		return err
	}
	d.log.Info("cleaning up the mirror", "objects", plan.Objects(), "bytes", plan.Bytes())
	_, err = d.repo.RunGC(ctx, plan, nil)
	return err
}

// spareBackups takes the backups that have not expired out of a plan, and those that a standby has created itself.
func (d *destination) spareBackups(ctx context.Context, p *snapshot.Plan) error {
	var remove []snapshot.PlanSnapshot
	for _, s := range p.Remove {
		m, err := d.repo.Show(ctx, s.Name)
		if err != nil {
			return err
		}
		copied, err := IsCopy(ctx, d.To, s.Name)
		if err != nil {
			return err
		}
		if m.Source == snapshot.Automated || copied && (routine(m) || d.Retention.expired(m, p.CreatedAt)) {
			remove = append(remove, s)
		}
	}
	p.Remove = remove
	return nil
}

// IsCopy reports whether a mirror has stored a snapshot. Error: s3segments.ErrNotFound.
func IsCopy(ctx context.Context, store *s3segments.Store, name string) (bool, error) {
	info, err := store.Head(ctx, bucketkeys.Manifest(name))
	return err == nil && info.Metadata[mirroredMark] != "", err
}

// mirroredHead is the empty head of a log that ends in the destination.
type mirroredHead struct {
	source *etcdfence.Shard
	store  *s3segments.Store
	shard  int
}

// State has a revision that allows for every epoch.
func (h mirroredHead) State(ctx context.Context) (etcdfence.State, error) {
	end, err := End(ctx, h.store, h.shard)
	return etcdfence.State{Initialized: true, Sealed: end, Tail: end.Seq, Revision: math.MaxInt64}, err
}

func (mirroredHead) ReadHead(context.Context, uint64, uint64, func(*wal.Entry, int) error) error {
	return etcdfence.ErrTrimmed
}

// OwnSlots makes the clean-up keep what an unfinished move would need after a recovery.
func (h mirroredHead) OwnSlots(ctx context.Context) (etcdfence.Slots, error) {
	return h.source.OwnSlots(ctx)
}
