package merge

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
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
	pages    *pages // nil without a Bound, like large
	large    *deferrer
	limit    int64 // the memory at which the keys are measured
	peak     int64 // the most memory at any check
	steps    int   // since the last check

	abandonUntil int64 // the Merge.work up to which it ends rather than exceed the budget
	askAt        int64 // the Merge.work at which it checks the free memory again; 0: it has been granted none
}

// newPass prepares one call of replayAll or replaySlice. If the keys outgrow limit within the first waste bytes of work,
// the pass ends. After that it ends only if memory is short.
func (m *Merge) newPass(ctx context.Context, limit, waste int64) *pass {
	return &pass{ctx: ctx, m: m, limit: limit, abandonUntil: m.work + waste}
}

// run calls replay with an empty keyspace. defers says whether large values may be deferred.
func (p *pass) run(defers bool, replay func() error) (err error) {
	m := p.m
	p.ks = keyspace.New(*m.o.State.Config())
	defer p.ks.Close()
	p.replayer, p.pages = command.NewReplayer(m.o.Table, p.ks, nil), m.o.Bound.newPages(m.o.Dir)
	defer p.pages.end(&err)
	if p.pages != nil {
		p.ks.Config().Pager, p.large = p.pages, newDeferrer(m, p.ks, p.replayer, defers)
		defer p.large.close()
	}
	return replay()
}

// load counts each key with the average size.
func (p *pass) load(keys *Keys, want func(db int, key []byte) bool) error {
	size := keys.records.Size() / int64(max(keys.Total().Keys, 1))
	for _, s := range keys.sections(keys.records) {
		err := p.pages.limit(s.Reader(p.ks)).LoadPieces(want, p.large.load, func() error {
			p.m.work += size
			return p.check()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// replayAll adds the outcome of a whole partition to the result.
func (p *pass) replayAll(part *partition) error {
	replay := func() error { return p.applyAll(part) }
	if err := p.run(!p.m.opaque, replay); !errors.Is(err, errWrongAssumption) {
		return err
	}
	return p.run(false, replay)
}

func (p *pass) applyAll(part *partition) error {
	if err := p.load(part.keys, everyKey); err != nil {
		return err
	}
	err := part.effects.forward(p.m.decoding(func(r record, f wal.Effect) error {
		if err := p.apply(r, f); err != nil {
			return err
		}
		return p.check()
	}))
	if err == nil {
		err = p.large.confirm()
	}
	if err != nil {
		return err
	}
	return p.emit(p.m.wants)
}

func (p *pass) apply(r record, f wal.Effect) error {
	if !r.global() && p.large != nil {
		return p.large.apply(f)
	}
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
	return p.run(false, func() error { return p.applySlice(part, keys) })
}

func (p *pass) applySlice(part *partition, keys hashRange) error {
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
	if err := p.large.check(); err != nil {
		return err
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
				err = p.emitKey(db, ref)
			}
			return err == nil
		})
	}
	p.m.progress(1, 0)
	return err
}

func (p *pass) emitKey(db int, ref keyspace.Ref) error {
	if s := p.m.o.Selection; s != nil {
		return s.deliver(db, ref)
	}
	if v := p.large.valueOf(ref); v != nil {
		return v.pieces(ref, func(piece keyspace.Piece) error { return p.m.result.addPiece(db, piece) })
	}
	if ref.Type() == keyspace.TypeJSON { // its text is made for the digest and for the file
		if err := p.m.o.Bound.Reserve(expansion*int64(ref.JSON().Root().Size()), largeElement); err != nil {
			return err
		}
	}
	return p.m.result.Add(db, ref)
}
