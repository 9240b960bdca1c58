package restore

import (
	"context"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// part is the steps of a plan on one shard, which owns their slots at the plan's position.
type part struct {
	now       *snapshot.CutShard
	position  wal.Position // of now
	count     int          // of its steps
	slots     slot.Set     // in which it has steps
	redefined []*origin    // whose index definitions or libraries may differ from the shard's

	steps *stepList // nil: they must be computed again
}

func (p *part) release() {
	if p.steps != nil {
		p.steps.close()
		p.steps = nil
	}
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

// compute makes the steps of a part, and adds them to s. Steps without values cannot be applied.
func (p *Plan) compute(ctx context.Context, pt *part, withValues bool, s *Summary, progress Progress) (err error) {
	c := p.newComparison(ctx, withValues, progress)
	defer c.close()
	pt.redefined = nil
	for _, o := range originsOf(pt.now, p.then) {
		redefined, err := c.addOrigin(ctx, pt.now, &o)
		if err != nil {
			return err
		}
		if redefined {
			pt.redefined = append(pt.redefined, &o)
		}
	}
	if pt.position, err = p.restorer.log(pt.now.Shard).Log.Position(ctx, pt.now.Seq); err != nil {
		return ofShard(s.Basis.Sharded(), pt.now.Shard, err)
	}

	// The steps outlive the call that has made them.
	steps := newStepList(p.space.Spools(context.WithoutCancel(ctx)))
	err = c.decideAll(ctx, s, func(st step) error {
		pt.slots.Add(slot.Of(st.key))
		return steps.add(st)
	})
	if err != nil {
		steps.close()
		return err
	}
	pt.steps = steps
	return nil
}
