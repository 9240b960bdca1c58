package merge

import (
	"context"
	"errors"
	"math"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// errOverBudget ends a pass before it has added anything to the result.
var errOverBudget = errors.New("the keys exceed the memory budget")

// pass is one replay in memory. Its keyspace has no ownership, so it hides no key.
type pass struct {
	ctx      context.Context
	m        *Merge
	ks       *keyspace.Keyspace
	replayer *command.Replayer
	limit    int64 // the memory at which the keys are measured
	steps    int   // since the last check
}

// newPass prepares one call of replayAll or replaySlice. Only a bounded pass observes the budget.
func (m *Merge) newPass(ctx context.Context, bounded bool) *pass {
	ks := keyspace.New(*m.o.State.Config())
	p := &pass{ctx: ctx, m: m, ks: ks, replayer: command.NewReplayer(m.o.Table, ks, nil), limit: math.MaxInt64}
	if bounded {
		p.limit = m.o.Budget
	}
	return p
}

// replayAll adds the outcome of a whole partition to the result.
func (p *pass) replayAll(part *partition) error {
	defer p.ks.Close()
	if err := part.keys.load(p.ks, everyKey, p.check); err != nil {
		return err
	}
	err := part.effects.forward(p.m.decoding(func(r record, f wal.Effect) error {
		if err := p.apply(r, f); err != nil {
			return err
		}
		return p.check()
	}))
	if err != nil {
		return err
	}
	return p.emit(p.m.wants)
}

func (p *pass) apply(r record, f wal.Effect) error {
	if !r.global() || p.m.spared[r.tag()] == nil {
		return p.replayer.Apply([]wal.Effect{f})
	}
	var flush logslice.Change
	if err := flush.Parse(f); err != nil {
		return err
	}
	logslice.FlushExcept(p.ks, &flush, p.m.spared[r.tag()])
	return nil
}

// replaySlice adds the outcome of a partition's keys in a range to the result.
func (p *pass) replaySlice(part *partition, keys hashRange) error {
	defer p.ks.Close()
	wants := func(name []byte) bool { return keys.has(name) && p.m.wants(name) }
	wanted := logslice.NewSet(wants)
	wanted.AddMatching()
	slice := logslice.New(wanted, slot.Set{})
	err := part.effects.backward(p.m.decoding(func(r record, f wal.Effect) error {
		if r.global() {
			if slice.Kept = (slot.Set{}); p.m.spared[r.tag()] != nil {
				slice.Kept = *p.m.spared[r.tag()]
			}
		}
		return slice.Prepend(f)
	}))
	if err != nil {
		return err
	}
	if err := part.keys.load(p.ks, slice.Needed().Has, p.check); err != nil {
		return err
	}
	err = part.effects.forward(p.m.decoding(func(_ record, f wal.Effect) error {
		if err := slice.Apply(p.ks, p.replayer, f); err != nil {
			return err
		}
		return p.check()
	}))
	if err != nil {
		return err
	}
	return p.emit(wants)
}

// check follows each key or effect. It returns errOverBudget if fewer keys would take much less memory.
func (p *pass) check() error {
	if p.steps++; p.steps < p.ks.NumDBs()/keyspace.DefaultDatabases { // MemoryUsed visits every database
		return nil
	}
	if p.steps = 0; p.ctx.Err() != nil {
		return context.Cause(p.ctx)
	}
	used := p.ks.MemoryUsed()
	if used <= p.limit {
		return nil
	}
	var all, largest int64
	for db := range p.ks.NumDBs() {
		p.ks.DB(db).Each(func(_ []byte, ref keyspace.Ref) bool {
			all, largest = all+ref.MemoryUsed(), max(largest, ref.MemoryUsed())
			return true
		})
	}
	if all-largest > p.m.o.Budget/2 {
		return errOverBudget
	}
	p.limit = used + p.m.o.Budget/2
	return nil
}

// emit adds keys to the result, and so completes the pass.
func (p *pass) emit(wants func(name []byte) bool) (err error) {
	for db := 0; db < p.ks.NumDBs() && err == nil; db++ {
		p.ks.DB(db).Each(func(name []byte, ref keyspace.Ref) bool {
			if wants(name) {
				err = p.m.result.Add(db, ref)
			}
			return err == nil
		})
	}
	p.m.progress(1, 0)
	return err
}
