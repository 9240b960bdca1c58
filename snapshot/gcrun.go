package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// DefaultGrace is GCOptions.Grace when it is not set.
const DefaultGrace = 24 * time.Hour

// GCOptions say what a clean-up keeps.
type GCOptions struct {
	// Keep is how many snapshots of each shard stay, and how many cuts; at least 1.
	Keep int
	// Retention keeps more: the log, and snapshots along it.
	Retention Retention
	// LogOnly removes no snapshot. The log is kept for the newest ones and the Retention.
	LogOnly bool
	// Heads are the logs of the cluster's shards. A shard that is not given keeps all
	// of its log, and the snapshots that have none of the given shards stay.
	Heads map[int]Head
	// Removed are the logs of shards that resharding has removed. Once such a log ends before the Retention, and an
	// hour or Grace ago, it is deleted together with the shard's automatic snapshots.
	Removed map[int]Head
	// Grace is how long something must not have changed that looks left behind.
	Grace time.Duration
	// Automated removes only snapshots of that Source, and counts only those that hold all
	// shards of Heads: it is for the node that has made one by itself. Others stay, but the log
	// is kept from the newest on only.
	Automated bool
	// MinLog is how many bytes of a shard's log must be superfluous before any of it is deleted: a
	// little costs nothing, and tells how the data came about.
	MinLog int64
	// Quick compares only the sizes of the files of snapshots that are kept, except those that replace what is deleted.
	// Otherwise all are downloaded and their SHA-256 is compared. Nor does it list
	// the segments that only the Retention keeps.
	Quick bool
	// Progress is told how far the check has come, a few times a second. May be nil.
	Progress func(Progress)
}

// PlanGC decides what can be deleted: snapshots older than the newest good ones,
// segments whose entries are all in every kept snapshot, segments that others
// supersede, spilled entries that are in segments, files of snapshots that were
// never finished, records of old clean-ups. It changes nothing.
//
// It refuses where object storage and etcd do not have the same log: what looks left
// behind could be the last copy.
//
// Errors: ErrNoVerified, ErrNewerFormat, *HistoryError, *s3segments.MissingError.
func (r *Repo) PlanGC(ctx context.Context, o GCOptions) (*Plan, error) {
	if o.Keep < 1 {
		return nil, fmt.Errorf("%w: at least one snapshot must be kept", ErrPlan)
	}
	if o.Grace <= 0 {
		o.Grace = DefaultGrace
	}
	for read := map[string]error{}; ; {
		inv, err := r.takeInventory(ctx, o, read)
		if err != nil {
			return nil, fmt.Errorf("plan a clean-up: %w", err)
		}
		plan, err := decide(inv, o.Keep, o.Grace)
		intact := true
		if err == nil && o.Quick {
			intact, err = r.confirm(ctx, plan.foundations(inv), read, newMeter(o.Progress))
		}
		if err == nil && intact {
			err = r.spareLastCopies(ctx, plan, inv)
		}
		if err != nil {
			return nil, fmt.Errorf("plan a clean-up: %w", err)
		}
		if intact {
			return plan, r.planRemoved(ctx, plan, o)
		}
	}
}

// takeInventory is given the damage of the snapshots that have been read, by name.
func (r *Repo) takeInventory(ctx context.Context, o GCOptions, read map[string]error) (inventory, error) {
	inv := inventory{cluster: r.cluster, now: r.now().UTC(), automated: o.Automated, minLog: o.MinLog, logOnly: o.LogOnly}
	// Files before manifests: a snapshot that is published in between is seen.
	var err error
	if inv.files, err = r.objects(ctx, prefix); err != nil {
		return inv, err
	}
	if inv.plans, err = r.objects(ctx, gcPrefix); err != nil {
		return inv, err
	}
	shards := slices.Sorted(maps.Keys(o.Heads))
	var all []Summary
	if o.Automated && len(shards) == 1 {
		all, err = r.listFor(ctx, shards[0])
	} else {
		all, err = r.List(ctx)
	}
	if err != nil {
		return inv, err
	}
	// retaining has the shards that have no good snapshot from before the retention yet.
	p, good, retaining := newMeter(o.Progress), newest{}, slices.Clone(shards)
	if o.Retention.For <= 0 {
		retaining = nil
	}
	ownCuts := o.coversCuts(all)
	for _, s := range all {
		if errors.Is(s.Err, ErrNewerFormat) {
			return inv, s.Err
		}
		c, m := checked{Summary: s, err: cmp.Or(s.Err, read[s.Name])}, s.Manifest
		c.other = c.err == nil && len(shards) > 0 && (!slices.ContainsFunc(shards, m.has) || o.Automated && !holds(m, o.Heads))
		if c.err == nil && m.Cut {
			c.other = !ownCuts
		}
		if c.err == nil && !c.other && (len(good.fewest(m)) < o.Keep || !m.Cut && slices.ContainsFunc(retaining, m.has) || !m.Moment.IsZero()) {
			if o.Quick && s.Damage != nil {
				c.err = s.Damage
			} else if c.err, err = r.inspect(ctx, m, o.Quick, p); err != nil {
				return inv, err
			}
			if c.err == nil {
				good.add(m)
				retaining = slices.DeleteFunc(retaining, func(shard int) bool {
					part, err := m.Find(shard)
					return err == nil && o.Retention.before(inv.now, candidate{m, part})
				})
			}
		}
		inv.snapshots = append(inv.snapshots, c)
	}
	p.end()
	for _, shard := range shards {
		s, err := r.shardInventory(ctx, shard, o, inv)
		if err != nil {
			return inv, fmt.Errorf("shard %d: %w", shard, err)
		}
		inv.shards = append(inv.shards, s)
	}
	return inv, nil
}

// coversCuts tells whether a clean-up is in charge of the cuts. That takes all shards of the newest one. A node's never is.
func (o GCOptions) coversCuts(newestFirst []Summary) bool {
	i := slices.IndexFunc(newestFirst, func(s Summary) bool { return s.Err == nil && s.Manifest.Cut })
	if i < 0 || o.Automated {
		return false
	}
	return len(o.Heads) == 0 || !slices.ContainsFunc(newestFirst[i].Manifest.Shards, func(s Shard) bool { return o.Heads[s.Shard] == nil && o.Removed[s.Shard] == nil })
}

// holds tells whether a snapshot has all these shards.
func holds(m *Manifest, shards map[int]Head) bool {
	for shard := range shards {
		if !m.has(shard) {
			return false
		}
	}
	return true
}

func (r *Repo) objects(ctx context.Context, prefix string) (found []s3segments.ObjectInfo, err error) {
	err = r.store.List(ctx, prefix, func(o s3segments.ObjectInfo) error {
		found = append(found, o)
		return nil
	})
	return found, err
}

// inspect looks at the files of a snapshot; damage is what is wrong with them: ErrDamaged or s3segments.ErrUnreadable.
func (r *Repo) inspect(ctx context.Context, m *Manifest, quick bool, p *meter) (damage, err error) {
	for i := range m.Shards {
		s := &m.Shards[i]
		p.phase(Progress{Phase: PhaseCheck, Shard: s.Shard, TotalBytes: s.RDB.Size})
		if quick {
			err = r.sameSize(ctx, s.RDB)
		} else {
			err = r.compareStored(ctx, s.RDB, p)
		}
		if err != nil && isDamage(err) {
			return fmt.Errorf("%w: shard %d (%s): %w", ErrDamaged, s.Shard, r.store.URL(s.RDB.Key), err), nil
		}
		if isUnreadable(err) {
			return err, nil
		}
		if err != nil {
			return nil, fmt.Errorf("check snapshot %s: %w", m.Name, err)
		}
	}
	return nil, nil
}

// shardInventory lists a shard's log, once it is known to be one with etcd's. The sealed
// pointer is read first: what the listings then lack up to it is truly missing.
func (r *Repo) shardInventory(ctx context.Context, shard int, o GCOptions, inv inventory) (s shardInventory, err error) {
	head := o.Heads[shard]
	s.shard = shard
	state, err := head.State(ctx)
	if err != nil {
		return s, err
	}
	if !state.Initialized {
		return s, etcdfence.ErrNotInitialized
	}
	s.sealed = state.Sealed.Seq
	l := r.shardLog(shard, head)
	if s.spills, err = l.segments.ListSpills(ctx); err != nil {
		return s, err
	}
	if s.rescued, err = r.objects(ctx, rescue.Prefix(shard)); err != nil {
		return s, err
	}
	var sound []Summary
	for _, c := range inv.snapshots {
		if c.err == nil {
			sound = append(sound, c.Summary)
		}
	}
	if s.pinned, err = pinned(ctx, shard, head, sound); err != nil {
		return s, err
	}
	claiming, err := r.ifAllReturn(ctx, inv.snapshots, shard)
	if claiming == nil {
		claiming = sound
	} else {
		s.held, err = l.heldFor(ctx, o, claiming)
	}
	if err != nil {
		return s, err
	}
	claims, err := r.claims(ctx, shard, head, claiming)
	if err != nil {
		return s, err
	}
	from := uint64(0)
	if o.Retention.For > 0 {
		kept, err := l.retained(ctx, o.Retention, sound)
		if err != nil {
			return s, err
		}
		if s.retained = &kept; o.Quick {
			from = lowestLogFrom(keptFor(shard, new(Plan).sortSnapshots(inv, o.Keep), o.Keep), shard)
		}
	}
	found, err := l.listChecked(ctx, from, s.sealed, claims)
	if s.segments = found.infos; err != nil || found.from == 0 {
		return s, err
	}
	old, err := l.listExpired(ctx, min(s.retained.after, found.from-1))
	s.segments = append(old, s.segments...)
	return s, err
}

// lowestLogFrom is where a listing begins that has the log behind each of some snapshots.
func lowestLogFrom(kept []*Manifest, shard int) uint64 {
	var all []uint64
	for _, m := range kept {
		if part, err := m.Find(shard); err == nil {
			all = append(all, part.LogFrom)
		}
	}
	if len(all) == 0 {
		return 0
	}
	return slices.Min(all)
}

// listExpired lists the segments up to an entry, and compares them once more before they go.
func (l *shardLog) listExpired(ctx context.Context, last uint64) ([]s3segments.SegmentInfo, error) {
	infos, err := l.segments.ListRange(ctx, 1, last)
	if err != nil {
		return nil, err
	}
	if fork, err := l.segments.FindFork(ctx, infos); fork == nil {
		return infos, err
	}
	// Whether one of them is a stray takes all to tell.
	_, err = l.listChecked(ctx, 0, 0, nil)
	return infos, err
}

// RunGC stores a plan under gc/ and then carries it out: the manifests of snapshots
// to remove, their files, then the other objects, each in the plan's order. Before
// anything is deleted it looks whether the kept snapshots are still there. It may
// be run again when it was interrupted. The result is the key of the stored plan.
//
// Errors: ErrPlan, ErrNewerFormat.
func (r *Repo) RunGC(ctx context.Context, p *Plan, progress func(Progress)) (string, error) {
	key, err := r.runPlan(ctx, p, newMeter(progress))
	if err != nil {
		return key, fmt.Errorf("clean up: %w", err)
	}
	return key, nil
}

func (r *Repo) runPlan(ctx context.Context, p *Plan, m *meter) (string, error) {
	if err := p.check(r.cluster); err != nil {
		return "", err
	}
	if len(p.Keep) == 0 && (len(p.Tombstones) == 0 || len(p.Shards) > 0) {
		return "", fmt.Errorf("%w: it keeps no snapshot", ErrNoVerified)
	}
	for _, k := range p.Keep {
		if err := r.stillThere(ctx, k); err != nil {
			return "", fmt.Errorf("%w: snapshot %s, which is to be kept: %w", ErrPlan, k.Name, err)
		}
	}
	return r.carryOut(ctx, p, m)
}

func (r *Repo) stillThere(ctx context.Context, k PlanSnapshot) error {
	m, err := r.Show(ctx, k.Name)
	if err != nil {
		return err
	}
	if now := planned(m, k.Why); !m.CreatedAt.Equal(k.CreatedAt) || !slices.Equal(now.Files, k.Files) {
		return errors.New("it was replaced after the plan was made")
	}
	for _, f := range k.Files {
		if err := r.sameSize(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// carryOut stores a checked plan and deletes.
func (r *Repo) carryOut(ctx context.Context, p *Plan, m *meter) (string, error) {
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return "", err
	}
	key := gcPrefix + r.now().UTC().Format("20060102T150405.000000000Z") + ".json"
	err = r.store.Put(ctx, key, append(b, '\n'), s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{
		"kind": "clean-up plan", "engine": "redoubt", "cluster": r.cluster, "format": fmt.Sprint(p.Format),
	}})
	if err != nil {
		return "", fmt.Errorf("store the plan: %w", err)
	}
	for _, t := range p.Tombstones {
		if err := r.putTombstone(ctx, t); err != nil {
			return key, fmt.Errorf("record the removal of shard %d: %w", t.Shard, err)
		}
	}
	m.phase(Progress{Phase: PhaseDelete, TotalBytes: p.Bytes(), TotalEntries: uint64(p.Objects())})
	for _, s := range p.Remove {
		if err := r.removePlanned(ctx, s, m); err != nil {
			return key, err
		}
	}
	objects, err := r.withoutPublished(ctx, p.Delete)
	if err != nil {
		return key, err
	}
	for batch := range slices.Chunk(objects, 1000) {
		if err := r.deleteBatch(ctx, batch, m); err != nil {
			return key, err
		}
	}
	m.end()
	return key, nil
}

// removePlanned deletes a snapshot unless another one has taken its name.
func (r *Repo) removePlanned(ctx context.Context, s PlanSnapshot, m *meter) error {
	now, err := r.Show(ctx, s.Name)
	switch {
	case errors.Is(err, ErrNotFound): // an earlier run got so far
	case err != nil:
		return err
	case !now.CreatedAt.Equal(s.CreatedAt):
		r.log.Warn("keeping a snapshot that was planned for removal: it has been created again", "snapshot", s.Name)
		return nil
	default:
		if err := r.store.Delete(ctx, manifestKey(s.Name)); err != nil {
			return err
		}
	}
	var files []PlanObject
	for _, f := range s.Files {
		files = append(files, PlanObject{Key: f.Key, Size: f.Size})
	}
	return r.deleteBatch(ctx, files, m)
}

// withoutPublished leaves out files of snapshots that were finished since the plan
// was made.
func (r *Repo) withoutPublished(ctx context.Context, objects []PlanObject) ([]PlanObject, error) {
	published := map[string]bool{}
	for _, o := range objects {
		name, _, ok := nameOf(o.Key)
		if _, known := published[name]; !ok || known {
			continue
		}
		_, err := r.store.Head(ctx, manifestKey(name))
		if err != nil && !errors.Is(err, s3segments.ErrNotFound) {
			return nil, err
		}
		published[name] = err == nil
	}
	return slices.DeleteFunc(slices.Clone(objects), func(o PlanObject) bool {
		name, _, ok := nameOf(o.Key)
		return ok && published[name]
	}), nil
}

func (r *Repo) deleteBatch(ctx context.Context, objects []PlanObject, m *meter) error {
	keys := make([]string, len(objects))
	for i, o := range objects {
		keys[i] = o.Key
	}
	if err := r.store.Delete(ctx, keys...); err != nil {
		return err
	}
	for _, o := range objects {
		m.bytes(o.Size)
		m.entry()
	}
	return nil
}
