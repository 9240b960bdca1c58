package merge

import (
	"context"
	"errors"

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
	peak     int64 // the most memory at any check
	steps    int   // since the last check

	abandonUntil int64 // the Merge.work up to which it ends rather than exceed the budget
	askAt        int64 // the Merge.work at which it checks the free memory again; 0: it has been granted none
}

// newPass prepares one call of replayAll or replaySlice. If the keys outgrow limit within the first waste bytes of work,
// the pass ends. After that it ends only if memory is short.
func (m *Merge) newPass(ctx context.Context, limit, waste int64) *pass {
	ks := keyspace.New(*m.o.State.Config())
	return &pass{ctx: ctx, m: m, ks: ks, replayer: command.NewReplayer(m.o.Table, ks, nil), limit: limit, abandonUntil: m.work + waste}
}

// load counts each key with the average size.
func (p *pass) load(keys *Keys, want func(db int, key []byte) bool) error {
	size := keys.records.Size() / int64(max(keys.Total().Keys, 1))
	return keys.load(p.ks, want, func() error {
		p.m.work += size
		return p.check()
	})
}

// replayAll adds the outcome of a whole partition to the result.
func (p *pass) replayAll(part *partition) error {
	defer p.ks.Close()
	if err := p.load(part.keys, everyKey); err != nil {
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
	if err := p.load(part.keys, slice.Needed().Has); err != nil {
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

// check follows each key or effect. It returns errOverBudget if the pass may not grow, and fewer keys would take much
// less memory.
func (p *pass) check() error {
	if p.steps++; p.steps < p.ks.NumDBs()/keyspace.DefaultDatabases { // MemoryUsed visits every database
		return nil
	}
	if p.steps = 0; p.ctx.Err() != nil {
		return context.Cause(p.ctx)
	}
	used := p.ks.MemoryUsed()
	p.peak = max(p.peak, used)
	if used <= p.limit && (p.askAt == 0 || p.m.work < p.askAt) || p.grow(used) {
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
	p.limit, p.askAt = used+p.m.o.Budget/2, 0
	return nil
}

// grow raises the limit by a step, if it is too late to abandon the pass and the memory is free.
//
// Running out of memory fails the merge, while a refusal only slows it. So there must be room for as much garbage as
// data, and for the largest value to come next.
func (p *pass) grow(used int64) bool {
	step := max(p.m.o.Budget/2, used/16)
	if p.m.work <= p.abandonUntil || !p.m.o.HasMemory(used+expansion*(step+p.m.largest)) {
		return false
	}
	p.limit, p.askAt = used+step, p.m.work+step
	return true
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
