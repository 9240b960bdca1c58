package merge

import (
	"context"
	"errors"
	"io"

	"github.com/redoubtdb/redoubt/snapshot/rdb"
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
}

func (m *Merge) newPartition() *partition { return &partition{NewKeys(m.o.Dir), m.newEffects()} }

func (p *partition) size() int64 { return p.keys.records.Size() + p.effects.Size() }

func (p *partition) close() {
	p.keys.Close()
	p.effects.Close()
}

// replay adds the outcome of a partition to the result, and closes it. depth counts the divisions that led to it.
func (m *Merge) replay(ctx context.Context, p *partition, depth int) error {
	defer p.close()
	// After one division, a large partition is usually a long log of a few keys, which fits.
	if indivisible := m.opaque || depth == maxDepth; indivisible || depth > 0 || p.size() <= m.o.Budget {
		if err := m.newPass(ctx, !indivisible).replayAll(p); !errors.Is(err, errOverBudget) {
			return err
		}
	}
	n := int(min(max(expansion*p.size()/m.o.Budget, 4), maxPartitions))
	parts := make([]*partition, n+1) // the last has the linked keys
	for i := range parts {
		parts[i] = m.newPartition()
		defer parts[i].close()
	}
	m.progress(0, n)
	err := p.divide(parts, func(hash uint64) int {
		if m.linked.has(hash) {
			return n
		}
		return scale(hash<<(8*depth), n)
	})
	if err != nil {
		return err
	}
	for _, part := range parts[:n] {
		if err := m.replay(ctx, part, depth+1); err != nil {
			return err
		}
	}
	return m.replayLinked(ctx, parts[n])
}

// divide moves everything to the parts that choose gives for the hashes of the keys.
func (p *partition) divide(parts []*partition, choose func(hash uint64) int) error {
	defer p.close()
	err := readSections(p.keys.Drain(), func(r *rdb.Reader) error {
		return r.Split(func(r rdb.Record) io.Writer { return parts[choose(hashOf(r.Key))].keys.accept(r) })
	})
	if err != nil {
		return err
	}
	return p.effects.drain(func(r record) error {
		if !r.global() {
			return parts[choose(r.tag())].effects.add(r)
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

// replayLinked is replay for keys that may depend on each other.
func (m *Merge) replayLinked(ctx context.Context, p *partition) error {
	if err := m.newPass(ctx, true).replayAll(p); !errors.Is(err, errOverBudget) {
		return err
	}
	return m.replayRanges(ctx, p, hashRange{0, 1}, max(int(p.size()/m.o.Budget), 2))
}

// replayRanges replays the linked keys of a range that did not fit, in n smaller ranges.
func (m *Merge) replayRanges(ctx context.Context, p *partition, whole hashRange, n int) error {
	m.progress(0, n-1)
	// If a range this narrow does not fit, its dependencies are the cause, and dividing it would only repeat them.
	narrowest := max(int(2*expansion*p.size()/m.o.Budget), minSlices)
	for i := range n {
		part := hashRange{whole.i*n + i, whole.n * n}
		err := m.newPass(ctx, part.n < narrowest).replaySlice(p, part)
		if errors.Is(err, errOverBudget) {
			err = m.replayRanges(ctx, p, part, 2)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
