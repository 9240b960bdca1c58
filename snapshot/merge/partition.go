package merge

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/data/rdb"
)

const (
	// maxPartitions bounds how many spools are written at once.
	maxPartitions = 256
	// maxDepth bounds how often a partition is divided. Keys of one name in many databases never separate.
	maxDepth = 6
	// expansion is how many times its encoded size data is assumed to take in memory.
	expansion = 3
	// minSlices is the number of slices into which linked keys may be divided, however small their encoding.
	minSlices = 64
)

// partition is some keys of the base, with all effects on keys of those names and all global effects.
type partition struct {
	keys    *Keys
	effects *effects

	// A division finds these.
	group  uint64 // of the last key or effect
	groups int    // 0, 1, or more for several
	linked bool   // some keys may depend on others

	unavoidable int64 // the memory that a narrowest range took, which wider ones may therefore take too
}

func (m *Merge) newPartition() *partition {
	return &partition{keys: NewKeys(m.o.Dir), effects: m.newEffects()}
}

func (p *partition) size() int64 { return p.keys.records.Size() + p.effects.Size() }

func (p *partition) close() {
	p.keys.Close()
	p.effects.Close()
}

// replay adds the outcome of a partition to the result, and closes it. depth counts the divisions that led to it.
// waste is the share of the partition that abandoned passes may still replay.
func (m *Merge) replay(ctx context.Context, p *partition, depth int, waste float64) error {
	defer p.close()
	if m.opaque || depth == maxDepth || p.groups == 1 {
		return m.replayIndivisible(ctx, p)
	}
	size := p.size()
	// After one division, a large partition is usually a long log of a few keys, which fits.
	if depth > 0 || size <= m.o.Budget {
		before := m.work
		if err := m.newPass(ctx, m.o.Budget, int64(waste*float64(size))).replayAll(p); !errors.Is(err, errOverBudget) {
			return err
		}
		waste -= float64(m.work-before) / float64(size)
	}
	parts := make([]*partition, min(max(expansion*size/m.o.Budget, 4), maxPartitions))
	for i := range parts {
		parts[i] = m.newPartition()
		defer parts[i].close()
	}
	err := p.divide(parts, func(hash uint64) *partition {
		group := m.links.group(hash)
		part := parts[scale(group<<(8*depth), len(parts))]
		part.note(group, m.links.names.has(hash))
		return part
	})
	if err != nil {
		return err
	}
	parts = slices.DeleteFunc(parts, func(part *partition) bool { return part.size() == 0 })
	m.progress(0, len(parts)-1)
	for _, part := range parts {
		left := waste
		if part.linked && part.size() > size/4*3 { // mostly one group, which another division would only copy
			left = 0
		}
		if err := m.replay(ctx, part, depth+1, left); err != nil {
			return err
		}
	}
	return nil
}

func (p *partition) note(group uint64, linked bool) {
	if p.groups == 0 || group != p.group {
		p.groups++
	}
	p.group, p.linked = group, p.linked || linked
}

// divide moves everything to the parts that choose gives for the hashes of the keys.
func (p *partition) divide(parts []*partition, choose func(hash uint64) *partition) error {
	defer p.close()
	err := readSections(p.keys.Drain(), func(r *rdb.Reader) error {
		return r.Split(func(r rdb.Record) io.Writer { return choose(hashOf(r.Key)).keys.accept(r) })
	})
	if err != nil {
		return err
	}
	return p.effects.drain(func(r record) error {
		if !r.global() {
			return choose(r.tag()).effects.add(r)
		}
		for _, part := range parts {
			if err := part.effects.add(r); err != nil {
				return err
			}
		}
		return nil
	})
}

// hashRange is the i-th of n equal ranges of hashes.
type hashRange struct{ i, n int }

func (h hashRange) has(name []byte) bool { return scale(hashOf(name), h.n) == h.i }

// replayIndivisible replays a partition in one pass, unless it has linked keys and memory is short.
func (m *Merge) replayIndivisible(ctx context.Context, p *partition) error {
	if m.opaque || !p.linked {
		return m.newPass(ctx, math.MaxInt64, 0).replayAll(p)
	}
	if err := m.newPass(ctx, m.o.Budget, 0).replayAll(p); !errors.Is(err, errOverBudget) {
		return err
	}
	return m.replayHalves(ctx, p, hashRange{0, 1})
}

// replayHalves replays the linked keys of a range that did not fit.
func (m *Merge) replayHalves(ctx context.Context, p *partition, whole hashRange) error {
	m.progress(0, 1)
	for i := range 2 {
		if err := m.replayRange(ctx, p, hashRange{2*whole.i + i, 2 * whole.n}); err != nil {
			return err
		}
	}
	return nil
}

func (m *Merge) replayRange(ctx context.Context, p *partition, keys hashRange) error {
	// If a range this narrow does not fit, its dependencies are the cause, and dividing it would only repeat them.
	if keys.n >= max(int(2*expansion*p.size()/m.o.Budget), minSlices) {
		unbounded := m.newPass(ctx, math.MaxInt64, 0)
		err := unbounded.replaySlice(p, keys)
		p.unavoidable = max(p.unavoidable, unbounded.peak)
		return err
	}
	limit := max(m.o.Budget, p.unavoidable+m.o.Budget/2)
	if err := m.newPass(ctx, limit, 0).replaySlice(p, keys); !errors.Is(err, errOverBudget) {
		return err
	}
	return m.replayHalves(ctx, p, keys)
}
