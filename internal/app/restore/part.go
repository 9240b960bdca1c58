package restore

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/internal/app/restore/past"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// part is the steps of a plan on one shard, which owns their slots at the plan's position.
type part struct {
	now      *snapshot.CutShard
	position wal.Position // of now
	count    int          // of its steps
	slots    slot.Set     // in which it has steps

	loaded
}

// loaded is what a part can release, and compute again.
type loaded struct {
	steps []step               // in the order of compareSteps
	then  []*keyspace.Keyspace // the keys at the restore point, by origin

	redefined []*origin // whose index definitions or libraries may differ from the shard's

	// What the log says was written after the plan's position, up to the entry read.
	read       wal.Position
	writtenDBs map[int]bool
	writtenAll bool
}

func (p *part) release() {
	for _, ks := range p.then {
		ks.Close()
	}
	p.loaded = loaded{}
}

// size estimates the memory that release would free.
func (p *part) size() (n int64) {
	for _, ks := range p.then {
		n += ks.MemoryUsed()
	}
	for _, st := range p.steps {
		n += perName + int64(len(st.key))
	}
	return n
}

// origin is the slots of a part that one shard owned at the restore point.
type origin struct {
	then  *snapshot.CutShard
	slots slot.Set
	// stayed: they have not moved since, so that shard's log has all writes to them.
	stayed bool
}

// originsOf divides a shard's slots by where they were in an earlier cut.
func originsOf(now *snapshot.CutShard, then []snapshot.CutShard) (origins []origin) {
	for i := range then {
		was := &then[i]
		common := was.Slots.Intersect(now.Slots)
		var stayed slot.Set
		for n := range common.Intersect(was.Ownership.Owned()).Intersect(now.Ownership.Owned()).Slots() {
			if was.Shard == now.Shard && was.Ownership.Map().Generation(n) == now.Ownership.Map().Generation(n) {
				stayed.Add(n)
			}
		}
		for _, o := range []origin{{was, stayed, true}, {was, common.Minus(stayed), false}} {
			if !o.slots.Empty() {
				origins = append(origins, o)
			}
		}
	}
	return origins
}

// compute makes the steps of a part, and adds to s what they leave alone and how much they grow the data.
func (p *Plan) compute(ctx context.Context, pt *part, s *Summary, progress Progress) (err error) {
	for _, o := range originsOf(pt.now, p.then) {
		if err := p.restorer.compareOrigin(ctx, pt, &o, s, progress); err != nil {
			pt.release()
			return err
		}
	}
	if pt.position, err = p.restorer.log(pt.now.Shard).Log.Position(ctx, pt.now.Seq); err != nil {
		pt.release()
		return ofShard(s.Basis.Sharded(), pt.now.Shard, err)
	}
	progress("sorting keys", 0, 0)
	slices.SortFunc(pt.steps, compareSteps)
	pt.count, pt.read, pt.writtenDBs = len(pt.steps), pt.position, map[int]bool{}
	return nil
}

func (r *Restorer) compareOrigin(ctx context.Context, pt *part, o *origin, s *Summary, progress Progress) error {
	sharded, sel := s.Basis.Sharded(), newSelection(s.Basis.Request)
	if sharded {
		sel.slots = &o.slots
	}
	keys, early := logslice.NewSet(sel.hasName), newEarlyExpiries(s.Basis.Planned)
	var err error
	redefined := true
	if !o.stayed {
		// The logs of the owners in between may be gone. Keys that have only moved compare as equal.
		keys.AddMatching(sel.dbs...)
	} else if redefined, err = r.log(pt.now.Shard).addChanged(ctx, keys, early, sel, past.Point{Seq: o.then.Seq, Units: o.then.Units}, pt.now.Seq, progress); err != nil {
		return ofShard(sharded, pt.now.Shard, err)
	}
	if redefined {
		pt.redefined = append(pt.redefined, o)
	}
	// One state at a time is in memory.
	ks, err := r.load(ctx, pt.now, keys, progress)
	if err != nil {
		return ofShard(sharded, pt.now.Shard, err)
	}
	now, err := outline(ctx, ks, keys, s.Basis.Planned.UnixMilli(), progress)
	if ks.Close(); err != nil {
		return err
	}
	if ks, err = r.load(ctx, o.then, keys, progress); err != nil {
		return ofShard(sharded, o.then.Shard, err)
	}
	err = pt.compare(ctx, ks, keys, now, early, s, progress)
	s.Notes = append(s.Notes, early.notes(Point{Shard: o.then.Shard, Seq: o.then.Seq}, sharded)...)
	return err
}
