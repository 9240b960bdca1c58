package snapshot

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// PlanFormat is the version of a plan's layout.
const PlanFormat = 1

const (
	gcPrefix = bucketkeys.CleanUps
	// planAge is how long the records of earlier clean-ups are kept.
	planAge = 90 * 24 * time.Hour
	// maxPlan bounds the objects of one plan; what is left is for the next one.
	maxPlan = 50_000
	// automatedPlans is how many records stay where nodes clean up by themselves.
	automatedPlans = 100
	// spillAge is how long ago a spilled entry must have been written that is in a segment
	// now, where nodes clean up by themselves: nobody reads it from the head any more.
	spillAge = time.Hour
)

// Plan is what a clean-up would delete and why. It is data: making one changes
// nothing, and RunGC stores it before it deletes anything.
type Plan struct {
	Format    int       `json:"format"`
	Cluster   string    `json:"cluster"`
	CreatedAt time.Time `json:"created_at"`
	Reason    string    `json:"reason"`
	// Keep are the snapshots that stay and were checked.
	Keep []PlanSnapshot `json:"keep"`
	// Damaged are snapshots that failed the check. They stay for people to look at.
	Damaged []string `json:"damaged,omitempty"`
	// Shards tells up to where the log of each shard is not needed any more.
	Shards []PlanShard `json:"shards"`
	// Tombstones are stored first, for the removed shards whose logs the plan deletes.
	Tombstones []Tombstone `json:"tombstones,omitempty"`
	// Remove are snapshots to delete, with their files; then Delete, in order.
	Remove []PlanSnapshot `json:"remove"`
	Delete []PlanObject   `json:"delete"`
	// More is set when there is more to delete than one plan holds.
	More bool `json:"more,omitempty"`
}

// PlanSnapshot is a snapshot in a Plan.
type PlanSnapshot struct {
	Name      string    `json:"name"`
	CreatedAt time.Time `json:"created_at"` // tells it from a later one of the same name
	Source    string    `json:"source,omitempty"`
	Files     []File    `json:"files"`
	Why       string    `json:"why"`
}

// PlanShard is a shard in a Plan.
type PlanShard struct {
	Shard  int    `json:"shard"`
	Sealed uint64 `json:"sealed"` // last entry that etcd says is in segments
	Floor  uint64 `json:"floor"`  // entries up to this one are in every kept snapshot
}

// PlanObject is an object to delete.
type PlanObject struct {
	Key  string `json:"key"`
	Size int64  `json:"size"`
	Why  string `json:"why"`
}

// Bytes is how much a plan deletes.
func (p *Plan) Bytes() int64 {
	var n int64
	for _, s := range p.Remove {
		for _, f := range s.Files {
			n += f.Size
		}
	}
	for _, o := range p.Delete {
		n += o.Size
	}
	return n
}

// Objects is how many objects a plan deletes.
func (p *Plan) Objects() int {
	n := len(p.Delete)
	for _, s := range p.Remove {
		n += 1 + len(s.Files)
	}
	return n
}

// SpareNamed leaves only automatic snapshots in Remove, and returns the names of the others. Those need no log, so
// the rest of the plan holds.
func (p *Plan) SpareNamed() (spared []string) {
	automatic := p.Remove[:0:0]
	for _, s := range p.Remove {
		if s.Source == Automated {
			automatic = append(automatic, s)
		} else {
			spared = append(spared, s.Name)
		}
	}
	p.Remove = automatic
	return spared
}

// inventory is all that a clean-up is decided on.
type inventory struct {
	cluster   string
	now       time.Time
	snapshots []checked               // newest first
	files     []s3segments.ObjectInfo // everything under snapshots/
	plans     []s3segments.ObjectInfo // everything under gc/
	shards    []shardInventory
	automated bool  // only snapshots of that Source may go
	minLog    int64 // GCOptions.MinLog
	logOnly   bool  // no snapshot may go
}

// checked is a published snapshot and what a look at its files gave.
type checked struct {
	Summary
	err   error // nil: good, or not looked at because enough others are
	other bool  // of other shards: it neither counts nor goes
}

// mayGo tells whether a snapshot is one that the clean-up removes.
func (i *inventory) mayGo(c checked) bool {
	return !i.logOnly && (!i.automated || c.Manifest != nil && c.Manifest.Source == Automated)
}

// retains tells whether the retention needs a snapshot.
func (i *inventory) retains(m *Manifest) bool {
	return slices.ContainsFunc(i.shards, func(s shardInventory) bool { return s.retained.has(m) || s.held.has(m) })
}

// pins tells whether a move of slots needs a snapshot.
func (i *inventory) pins(m *Manifest) bool {
	return slices.ContainsFunc(i.shards, func(s shardInventory) bool { return s.pinned.has(m) })
}

// newest has the good snapshots of each shard so far, newest first. Snapshots are counted by shard,
// because a sharded cluster has each shard in snapshots of its own. Cuts are counted apart, since no log
// continues from them.
type newest map[int][]*Manifest

// allShards is the key of the cuts in newest.
const allShards = -1

func (n newest) add(m *Manifest) {
	if m.Cut {
		n[allShards] = append(n[allShards], m)
		return
	}
	for i := range m.Shards {
		n[m.Shards[i].Shard] = append(n[m.Shards[i].Shard], m)
	}
}

// fewest returns those of the snapshot's shard that has the fewest.
func (n newest) fewest(m *Manifest) []*Manifest {
	if m.Cut {
		return n[allShards]
	}
	return n[slices.MinFunc(m.Shards, func(a, b Shard) int { return len(n[a.Shard]) - len(n[b.Shard]) }).Shard]
}

type shardInventory struct {
	shard    int
	sealed   uint64
	segments []s3segments.SegmentInfo // those that only the retention keeps may be left out
	spills   []s3segments.SpillInfo
	rescued  []s3segments.ObjectInfo // see package rescue
	retained *retained               // nil: there is no retention
	pinned   *retained               // nil: no move reads the shard's log
	held     *retained               // in case unreadable snapshots return; nil: there are none
}

// decide makes a plan that keeps the newest keep good snapshots of each shard and everything
// that is needed to get from any of them to the end of the log, and what is retained. Things that may
// still be in use are left alone until they have not changed for grace.
//
// Errors: ErrNoVerified; *s3segments.MissingError when the log behind the oldest
// kept snapshot has a hole: then nothing is superfluous.
func decide(inv inventory, keep int, grace time.Duration) (*Plan, error) {
	p := &Plan{Format: PlanFormat, Cluster: inv.cluster, CreatedAt: inv.now, Reason: fmt.Sprintf("keep the newest %d snapshots", keep)}
	kept := p.sortSnapshots(inv, keep)
	if len(kept) == 0 {
		return nil, fmt.Errorf("%w: create a snapshot before cleaning up", ErrNoVerified)
	}
	before := inv.now.Add(-grace)
	p.orphanFiles(inv, before)
	spilled := before
	if inv.automated {
		spilled = inv.now.Add(-min(grace, spillAge))
	}
	for _, s := range inv.shards {
		if err := p.shardLog(s, keptFor(s.shard, kept, keep), before, spilled, inv.minLog); err != nil {
			return nil, err
		}
	}
	for i, o := range inv.plans { // their names sort by time
		if o.LastModified.Before(inv.now.Add(-planAge)) || inv.automated && i < len(inv.plans)-automatedPlans {
			p.Delete = append(p.Delete, PlanObject{o.Key, o.Size, "record of an old clean-up"})
		}
	}
	p.limit()
	return p, nil
}

// limit leaves what exceeds maxPlan to the next plan.
func (p *Plan) limit() {
	if len(p.Delete) > maxPlan {
		p.Delete, p.More = p.Delete[:maxPlan], true
	}
}

// keptFor returns the kept snapshots that a shard's log must reach back to. An import into several shards may be
// kept for another shard's sake, and must not hold this one's log for ever.
func keptFor(shard int, kept []*Manifest, keep int) (own []*Manifest) {
	for _, m := range kept {
		if !m.Cut && m.has(shard) && (len(own) < keep || !m.isShardedImport()) {
			own = append(own, m)
		}
	}
	return own
}

// sortSnapshots fills in which snapshots stay and which go, and returns those
// that the log must reach back to.
func (p *Plan) sortSnapshots(inv inventory, keep int) []*Manifest {
	var kept []*Manifest
	byShard := newest{}
	for _, s := range inv.snapshots {
		var newer []*Manifest
		if s.Manifest != nil {
			newer = byShard.fewest(s.Manifest)
		}
		switch {
		case s.other:
		case s.err != nil && !isUnreadable(s.err) && inv.automated && inv.mayGo(s) && len(newer) >= keep:
			p.Remove = append(p.Remove, planned(s.Manifest, "damaged, and newer ones are good"))
		case s.err != nil:
			p.Damaged = append(p.Damaged, fmt.Sprintf("%s: %v", s.Name, s.err))
		case len(newer) < keep:
			kept = append(kept, s.Manifest)
			byShard.add(s.Manifest)
			p.Keep = append(p.Keep, planned(s.Manifest, fmt.Sprintf("number %d of the newest %d", len(newer)+1, keep)))
		case inv.retains(s.Manifest):
			p.Keep = append(p.Keep, planned(s.Manifest, "for the log's retention"))
		case inv.mayGo(s) && !s.Manifest.Moment.IsZero() && s.Manifest.CreatedAt.After(newer[keep-1].AsOf()):
			kept = append(kept, s.Manifest)
			p.Keep = append(p.Keep, planned(s.Manifest, "of an earlier moment, and made lately"))
		case inv.keepsRepair(s.Manifest):
			p.Keep = append(p.Keep, planned(s.Manifest, "of a repair, from which the log still continues"))
		case inv.pins(s.Manifest):
			p.Keep = append(p.Keep, planned(s.Manifest, "for a move of slots that is in progress"))
		case inv.mayGo(s):
			p.Remove = append(p.Remove, planned(s.Manifest, fmt.Sprintf("older than the newest %d", keep)))
		}
	}
	return kept
}

func planned(m *Manifest, why string) PlanSnapshot {
	s := PlanSnapshot{Name: m.Name, CreatedAt: m.CreatedAt, Source: m.Source, Why: why}
	for i := range m.Shards {
		s.Files = append(s.Files, m.Shards[i].RDB)
	}
	return s
}

// orphanFiles plans to delete files of snapshots that never got a manifest.
func (p *Plan) orphanFiles(inv inventory, before time.Time) {
	published := map[string]bool{}
	for _, s := range inv.snapshots {
		published[s.Name] = true
	}
	newest := map[string]time.Time{}
	for _, o := range inv.files {
		name, _, ok := nameOf(o.Key)
		if ok && o.LastModified.After(newest[name]) {
			newest[name] = o.LastModified
		}
		if ok && o.Key == manifestKey(name) {
			published[name] = true
		}
	}
	for _, o := range inv.files {
		name, _, ok := nameOf(o.Key)
		if ok && !published[name] && newest[name].Before(before) {
			p.Delete = append(p.Delete, PlanObject{o.Key, o.Size, "of a snapshot that was never finished"})
		}
	}
}

// floor is the oldest place among the kept snapshots that the log must lead on from; 0 when
// none has the shard. One that the log begins behind stands for itself, as those do that people
// made and nodes cleaned up behind, if it leads on from another one.
func (s *shardInventory) floor(kept []*Manifest) uint64 {
	begin := s.sealed + 1
	for _, seg := range s.segments {
		begin = min(begin, seg.First)
	}
	var places []uint64
	for _, m := range kept {
		if part, err := m.Find(s.shard); err == nil {
			places = append(places, part.Position.Seq)
		}
	}
	if len(places) == 0 {
		return 0
	}
	slices.Sort(places)
	for _, at := range places {
		if at+1 >= begin {
			return at
		}
	}
	return places[0]
}

// shardLog plans to delete what of a shard's log nobody needs.
func (p *Plan) shardLog(s shardInventory, kept []*Manifest, before, spilled time.Time, minLog int64) error {
	needed := s.floor(kept)
	floor := min(needed, s.retained.floor(), s.pinned.floor(), s.held.floor())
	p.Shards = append(p.Shards, PlanShard{Shard: s.shard, Sealed: s.sealed, Floor: floor})
	// A segment past the sealed pointer may be about to be pointed to.
	below, size := s3segments.SegmentsBelow(s.segments, min(floor, s.sealed)), int64(0)
	for _, seg := range below {
		size += seg.Size
	}
	if size < minLog {
		below = nil
	}
	for _, seg := range below {
		p.Delete = append(p.Delete, PlanObject{seg.Key, seg.Size, fmt.Sprintf("entries up to %d are in every kept snapshot", floor)})
	}
	orphans, err := s3segments.Orphans(s.segments, floor+1, s.sealed, before)
	if err != nil { // A hole in what is only retained costs moments and no data: the bucket must not grow for ever.
		orphans, err = s3segments.Orphans(s.segments, needed+1, s.sealed, before)
	}
	if err != nil {
		return fmt.Errorf("shard %d: the log after the oldest kept snapshot is incomplete, so nothing is deleted: %w", s.shard, err)
	}
	for _, seg := range orphans {
		p.Delete = append(p.Delete, PlanObject{seg.Key, seg.Size, whyRedundant})
	}
	for _, o := range s.rescued {
		if rescue.Obsolete(o.Key, s.sealed) && o.LastModified.Before(spilled) {
			p.Delete = append(p.Delete, PlanObject{o.Key, o.Size, "a node saved it during an outage of etcd, and the log is sealed beyond it"})
		}
	}
	for _, spill := range s3segments.SpillsBelow(s.spills, s.sealed, spilled) {
		p.Delete = append(p.Delete, PlanObject{spill.Key, spill.Size, fmt.Sprintf("entry %d is in a segment", spill.Seq)})
	}
	return nil
}

// check refuses a plan that contradicts itself: it may have been edited by hand,
// or be of a newer version. Errors: ErrNewerFormat, ErrPlan.
func (p *Plan) check(cluster string) error {
	switch {
	case p.Format > PlanFormat:
		return newer("the clean-up plan has format %d, this redoubt reads up to %d", p.Format, PlanFormat)
	case p.Cluster != cluster:
		return fmt.Errorf("%w: it is for cluster %q, not %q", ErrPlan, p.Cluster, cluster)
	}
	kept := func(name string) bool {
		return slices.ContainsFunc(p.Keep, func(k PlanSnapshot) bool { return k.Name == name })
	}
	for _, s := range p.Remove {
		if kept(s.Name) || CheckName(s.Name) != nil {
			return fmt.Errorf("%w: it both removes and keeps snapshot %q", ErrPlan, s.Name)
		}
		for _, f := range s.Files {
			if !strings.HasPrefix(f.Key, prefix+s.Name+"/") {
				return fmt.Errorf("%w: %s does not belong to snapshot %s", ErrPlan, f.Key, s.Name)
			}
		}
	}
	for _, o := range p.Delete {
		if err := checkObject(o.Key, kept); err != nil {
			return err
		}
	}
	return nil
}

func checkObject(key string, kept func(string) bool) error {
	name, file, inSnapshot := nameOf(key)
	switch {
	case inSnapshot && kept(name):
		return fmt.Errorf("%w: it deletes %s, which belongs to a snapshot that it keeps", ErrPlan, key)
	case inSnapshot && "/"+file == manifestFile:
		return fmt.Errorf("%w: it lists the manifest %s as a data object", ErrPlan, key)
	case inSnapshot, strings.HasPrefix(key, gcPrefix), strings.HasPrefix(key, bucketkeys.Shards):
		return nil
	}
	return fmt.Errorf("%w: %s is not an object that clean-up may delete", ErrPlan, key)
}
