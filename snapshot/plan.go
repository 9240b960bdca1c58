package snapshot

import (
	"context"
	"os"

	"github.com/redoubtdb/redoubt/internal/text/progress"
)

// What a byte costs in each phase, roughly in nanoseconds. Only the ratios matter. They were measured with small
// strings and collections, and with a bucket on the same machine.
const (
	// For a byte of segments.
	costReplay = 25
	costMerge  = 80
	// For a byte of an RDB file.
	costBase     = 6
	costImport   = 27
	costSplit    = 33
	costWrite    = 5
	costCheck    = 14
	costUpload   = 10
	costReadBack = 3

	// leastBytes stands for the requests and the log head, which take time however small the data is.
	leastBytes = 1 << 20
)

// step is a phase that a job is expected to go through.
type step struct {
	phase Phase
	shard int
	cost  int64
}

// plan turns the progress within phases into the share of a whole job. The zero plan knows no share.
type plan struct {
	ahead   []step
	current int64 // the cost of the phase that runs
	behind  int64 // that of the steps before it
	total   int64
}

func newPlan(steps []step) plan {
	p := plan{ahead: steps}
	for _, s := range steps {
		p.total += s.cost
	}
	return p
}

// enter moves on to the next step that matches a phase. The steps before it turned out to be needless.
// A phase that is not ahead, such as one of a second attempt, adds nothing to the share.
func (p *plan) enter(phase Phase, shard int) {
	p.behind += p.current
	p.current = 0
	var skipped int64
	for i, s := range p.ahead {
		if s.phase == phase && s.shard == shard {
			p.behind += skipped
			p.current = s.cost
			p.ahead = p.ahead[i+1:]
			return
		}
		skipped += s.cost
	}
}

// share is how much of the job is done at a point in the current phase.
func (p *plan) share(at Progress) float64 {
	within := progress.Share(at.Bytes, at.TotalBytes)
	if at.TotalEntries > 0 {
		within = progress.Share(at.Entries, at.TotalEntries)
	}
	return progress.Share(p.behind+int64(within*float64(p.current)), p.total)
}

// workload is what the data of a shard is built from, in bytes.
type workload struct {
	shard     int
	base, log int64
}

// size estimates the bytes of the shard's RDB file. It is too large if the log overwrites or deletes much.
func (w workload) size() int64 { return w.base + w.log + leastBytes }

// buildSteps are those of builder.merge.
func (w workload) buildSteps() []step {
	return []step{
		{PhaseReplay, w.shard, costReplay * w.log},
		{PhaseBase, w.shard, costBase * w.base},
		{PhaseMerge, w.shard, costMerge * w.log},
	}
}

// checkStep decodes all keys of the shard.
func (w workload) checkStep() step { return step{PhaseCheck, w.shard, costCheck * w.size()} }

// storeSteps are those of writeChecked and storeFile, for a file of a size.
func storeSteps(shard int, size int64) []step {
	return []step{
		{PhaseWrite, shard, costWrite * size},
		{PhaseCheck, shard, costCheck * size},
		{PhaseUpload, shard, costUpload * size},
		{PhaseReadBack, shard, costReadBack * size},
	}
}

// workloads estimates what the orders will read. Without a meter, it sends no request. It ignores errors, because the
// work itself reports them.
func (r *Repo) workloads(ctx context.Context, p *meter, orders ...order) []workload {
	loads := make([]workload, len(orders))
	if p == nil {
		return loads
	}
	all, _ := r.List(ctx)
	for i, o := range orders {
		var base *candidate
		for _, c := range partsOf(all, o.Shard) {
			if c.shard.Position.Seq <= o.target.upTo {
				base = &c
			}
		}
		loads[i] = r.workload(ctx, o.Shard, base, o.target.upTo)
	}
	return loads
}

// workload measures a base, which may be nil, and the segments from there up to an entry.
func (r *Repo) workload(ctx context.Context, shard int, base *candidate, upTo uint64) workload {
	w := workload{shard: shard}
	var after uint64
	if base != nil {
		w.base, after = base.shard.RDB.Size, base.shard.Position.Seq
	}
	if upTo <= after {
		return w
	}
	segments, _ := r.shardLog(shard, nil).segments.ListRange(ctx, after+1, upTo)
	for _, s := range segments {
		w.log += s.Size
	}
	return w
}

// createSteps are those of a snapshot of shards.
func createSteps(shards []workload) (steps []step) {
	for _, w := range shards {
		steps = append(steps, w.buildSteps()...)
		steps = append(steps, storeSteps(w.shard, w.size())...)
	}
	return steps
}

// verifySteps are those of Verify. What a replay begins with is not known yet, and is taken to be as large.
func verifySteps(m *Manifest, replay bool) (steps []step) {
	for _, part := range m.Shards {
		cost := costCheck * (part.RDB.Size + leastBytes)
		steps = append(steps, step{PhaseBase, part.Shard, cost})
		if replay {
			steps = append(steps, step{PhaseBase, part.Shard, cost}, step{PhaseReplay, part.Shard, cost})
		}
	}
	return steps
}

// effort is what it takes to read an input of an import.
type effort struct {
	steps []step
	size  int64 // of its keys, in bytes; 0: not known
}

// ofOrigin is the effort for a shard of another cluster.
func (w workload) ofOrigin() effort {
	split := step{phase: PhaseSplit, cost: costSplit * w.size()}
	return effort{append(w.buildSteps(), w.checkStep(), split), w.size()}
}

func effortOfSnapshot(part *Shard) effort {
	return workload{shard: part.Shard, base: part.RDB.Size}.ofOrigin()
}

// effortOfFiles is not known if one of the files is a pipe. inMemory says that their keys are split afterwards.
func effortOfFiles(paths []string, inMemory bool) effort {
	e := effort{size: leastBytes}
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			return effort{}
		}
		e.size += info.Size()
		e.steps = append(e.steps, step{phase: PhaseImport, cost: costImport * info.Size()})
	}
	split := step{phase: PhaseSplit}
	if inMemory {
		split.cost = costSplit * e.size
	}
	e.steps = append(e.steps, split)
	return e
}

// importSteps are those of an import, or nil if the size of an input is not known.
func importSteps(inputs []input, targets []Source) (steps []step) {
	var size int64
	for _, in := range inputs {
		if in.size == 0 {
			return nil
		}
		size += in.size
		steps = append(steps, in.steps...)
	}
	for _, t := range targets {
		steps = append(steps, storeSteps(t.Shard, size/int64(len(targets)))...)
	}
	return steps
}
