package restore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"

	"github.com/redoubtdb/redoubt/snapshot"
)

// Plan is the steps of a restore, with the values that they write, in temporary files. It is for one goroutine.
type Plan struct {
	Summary Summary

	restorer *Restorer
	space    *snapshot.Workspace
	then     []snapshot.CutShard // the restore point
	parts    []*part             // of the shards that have steps, in order

	definitions definitionChanges
}

// Close deletes the plan's files.
func (p *Plan) Close() {
	for _, pt := range p.parts {
		pt.release()
	}
	p.parts = nil
	p.space.Close()
}

// verdict is what a plan makes of a key. The checksum covers the numbers of create, overwrite and remove.
type verdict uint8

const (
	same verdict = iota
	create
	overwrite
	remove
	leaveChanged
	leaveAdded
	leaveExpired
)

// facts are what is known about a key.
type facts struct {
	existed bool // at the restore point
	expired bool // and that state of it has expired since
	exists  bool // at the plan's position
	equal   bool // to its state then, if it has both
	early   bool // only an early expiry has changed it since
}

func decide(mode Mode, f facts) verdict {
	switch {
	case !f.existed && !f.exists:
		return same
	case !f.existed && mode == Exact:
		return remove
	case !f.existed:
		return leaveAdded
	case f.expired:
		return leaveExpired
	case !f.exists:
		return create
	case f.equal:
		return same
	case mode == Overwrite, mode == Exact, f.early: // the last only adds fields to a hash, so it loses no write
		return overwrite
	}
	return leaveChanged
}

// build computes the plan of a basis.
func (r *Restorer) build(ctx context.Context, b Basis, c cuts, progress Progress) (*Plan, error) {
	b.Shards = slices.Clone(b.Shards)
	p := &Plan{Summary: Summary{Basis: b}, restorer: r, then: c.then, space: snapshot.NewWorkspace(r.TempDir)}
	sum := sha256.New()
	for i := range c.now {
		pt := &part{now: &c.now[i]}
		if err := p.addPart(ctx, pt, sum, p.about(pt, progress)); err != nil {
			pt.release()
			p.Close()
			return nil, err
		}
		if b.Sharded() {
			b.Shards[i].Steps = pt.count
		}
	}
	p.definitions.summarize(&p.Summary)
	p.Summary.Basis.Checksum = hex.EncodeToString(sum.Sum(nil)[:16])
	return p, nil
}

// addPart computes a part, and adds its steps to the plan and to the checksum.
func (p *Plan) addPart(ctx context.Context, pt *part, checksum io.Writer, progress Progress) error {
	var held int64
	for _, earlier := range p.parts {
		held += earlier.steps.size()
	}
	withValues := held < p.restorer.Hold
	if err := p.compute(ctx, pt, withValues, &p.Summary, progress); err != nil {
		return err
	}
	if err := p.compareDefinitions(ctx, pt, progress); err != nil {
		return err
	}
	if _, err := io.Copy(checksum, pt.steps.encodedKeys()); err != nil {
		return err
	}
	pt.count = pt.steps.count
	if pt.count > 0 {
		p.parts = append(p.parts, pt)
	}
	if pt.count == 0 || !withValues {
		pt.release()
	}
	return nil
}

// about names a part's shard in the progress, if the cluster is sharded.
func (p *Plan) about(pt *part, progress Progress) Progress {
	if !p.Summary.Basis.Sharded() {
		return progress
	}
	prefix := fmt.Sprintf("shard %d: ", pt.now.Shard)
	return func(doing string, done, total int64) { progress(prefix+doing, done, total) }
}

// keys returns the count of a verdict other than same.
func (s *Summary) keys(v verdict) *Keys {
	return [...]*Keys{create: &s.Create, overwrite: &s.Overwrite, remove: &s.Delete, leaveChanged: &s.Changed, leaveAdded: &s.Added, leaveExpired: &s.Expired}[v]
}

// readPast calls read with the log of a shard in a cut, and explains its error.
func (p *Plan) readPast(ctx context.Context, at *snapshot.CutShard, read func(shardLog) error) error {
	log, err := p.restorer.cluster.PastShard(ctx, at.Shard)
	if err == nil {
		err = log.ExplainGap(ctx, at.Seq, read(shardLog{log}))
	}
	return ofShard(p.Summary.Basis.Sharded(), at.Shard, err)
}
