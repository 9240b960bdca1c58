package scrub

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
)

// survey is one listing of a shard's objects, and what is wrong with them.
type survey struct {
	*Pass
	repo *snapshot.Repo
	log  *s3segments.Shard
	// confirming is set if an earlier survey has read the objects. Reading those written since might never end.
	confirming bool

	want      Expected
	snapshots []snapshot.Summary
	files     damage.Listing // under snapshots/
	segments  []s3segments.SegmentInfo
	recorded  []damage.Finding
	unread    int64 // bytes

	found         []damage.Finding
	bases         []base
	intact        []s3segments.SegmentInfo
	needsSnapshot bool
}

func openRepo(store *s3segments.Store) *snapshot.Repo {
	return snapshot.Open(store, store.Cluster(), snapshot.Options{})
}

func (p *Pass) survey(ctx context.Context, last *survey) (*survey, error) {
	s := &survey{Pass: p, repo: openRepo(p.Store), log: s3segments.NewShard(p.Store, p.Shard), confirming: last != nil}
	for _, step := range []func(context.Context) error{s.list, s.checkHead, s.checkDataKey, s.checkSnapshots, s.checkLog} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// list takes the segments before the snapshots, so it has the snapshot for whose sake a segment was deleted.
func (s *survey) list(ctx context.Context) (err error) {
	if s.want, err = s.Expect(ctx); err != nil {
		return err
	}
	if s.segments, err = s.log.List(ctx); err != nil {
		return err
	}
	if end := s.want.Sealed; end != nil {
		if s.segments, err = snapshot.WithoutStrays(ctx, s.repo, s.Shard, s.segments, *end); err != nil {
			return err
		}
		s.segments = slices.DeleteFunc(s.segments, func(i s3segments.SegmentInfo) bool { return i.First > end.Seq })
	}
	if s.snapshots, err = s.repo.List(ctx); err != nil {
		return err
	}
	if s.files, err = damage.List(ctx, s.Store, bucketkeys.Snapshots); err != nil {
		return err
	}
	s.choose()
	s.recorded, err = s.files.Findings(ctx, s.Store, s.Shard)
	return err
}

func (s *survey) add(f damage.Finding) {
	f.Shard = s.Shard
	s.found = append(s.found, f)
}

// examine returns an object's problem. It calls read at most once in a pass, except that the next survey tries an
// unreadable object a second time. suspect says that a finding is recorded.
func (s *survey) examine(o object, suspect bool, read func() error) (problem, error) {
	last, done := s.read[o]
	if done && !last.provisional || !done && (s.Recheck || s.skipped[o.key] || s.confirming && !s.added[o.key]) && !suspect {
		return last.problem, nil
	}
	problem, err := problemOf(read())
	if err == nil {
		s.read[o] = outcome{problem, problem.unreadable && !done}
	}
	return problem, err
}

// record stores the findings if they have changed.
func (s *survey) record(ctx context.Context) error {
	if slices.Equal(s.found, s.recorded) && (len(s.found) > 0 || !s.files.HasFindings(s.Shard)) {
		return nil
	}
	if err := s.Guard(ctx); err != nil {
		return err
	}
	if err := s.files.Replace(ctx, s.Store, s.Shard, s.found); err != nil {
		return fmt.Errorf("record the findings %v: %w", s.found[:min(len(s.found), 3)], err)
	}
	return nil
}
