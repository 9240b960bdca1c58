package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/wal"
)

// Divergence is a cluster whose logs continue in another region, from earlier positions. Its shards must be fenced,
// and the other region must not copy into its bucket until SetAside has returned.
type Divergence struct {
	Repo       *Repo
	Generation uint64
	// Points are the last entries that both regions have. That of a shard which only this region has is zero.
	Points map[int]wal.Position
	Head   func(shard int) Head
	// Other is the other region's bucket, which is only read.
	Other *s3segments.Store
}

const whyDiverged = "after the point at which another region was promoted"

// SetAside moves everything after the points under aside/, and copies the log heads there. It needs no master key and
// does not change etcd. It can be repeated, also concurrently. The record is stored last, and once it exists, SetAside
// only returns it.
func (d Divergence) SetAside(ctx context.Context) (*Lost, error) {
	log := LostLog{d.Repo}
	lost := &Lost{Format: lostFormat, Generation: d.Generation, Time: d.Repo.now().UTC()}
	for _, shard := range slices.Sorted(maps.Keys(d.Points)) {
		t := divergedShard{Divergence: d, shard: shard, point: d.Points[shard], head: d.Head(shard), aside: log.folder(lost)}
		s, err := t.setAside(ctx)
		if errors.Is(err, errRecorded) {
			return log.Record(ctx, d.Generation)
		} else if err != nil {
			return nil, fmt.Errorf("set aside the log of shard %d after %v: %w", shard, t.point, err)
		}
		lost.Shards = append(lost.Shards, s)
	}
	b, err := json.MarshalIndent(lost, "", "  ")
	if err != nil {
		return nil, err
	}
	err = d.Repo.store.Put(ctx, lostKey(d.Generation), append(b, '\n'), s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{
		"kind": "lost writes", "engine": "redoubt", "cluster": d.Repo.cluster,
	}})
	if err != nil && !errors.Is(err, s3segments.ErrExists) {
		return nil, err
	}
	return log.Record(ctx, d.Generation)
}

var errRecorded = errors.New("snapshot: the diverged log was set aside already")

// checkUnfinished proves that what was read before the call is not of the other region's history, which arrives only
// after the record. Error: errRecorded.
func (d Divergence) checkUnfinished(ctx context.Context) error {
	all, err := LostLog{d.Repo}.Generations(ctx)
	if slices.Contains(all, d.Generation) {
		return errRecorded
	}
	return err
}

// divergedShard is one shard of a Divergence.
type divergedShard struct {
	Divergence
	shard int
	point wal.Position
	head  Head
	aside *s3segments.Store
}

func (t divergedShard) setAside(ctx context.Context) (s LostShard, _ error) {
	state, err := t.head.State(ctx)
	if err != nil {
		return s, err
	}
	if err := t.checkUnfinished(ctx); err != nil {
		return s, err
	}
	kept := s3segments.NewShard(t.aside, t.shard)
	infos, err := kept.List(ctx)
	if err != nil {
		return s, err
	}
	// An earlier run may have copied the head, and deleted its spilled entries.
	if state.Tail > t.point.Seq && s3segments.Extent(infos, state.Sealed.Seq+1) < state.Tail {
		if err := keepHead(ctx, kept, state, t.head); err != nil {
			return s, err
		}
	}
	for found := true; found; { // an upload may have been in flight at the fence
		if found, err = t.moveObjects(ctx); err != nil {
			return s, err
		}
	}
	if infos, err = kept.List(ctx); err != nil {
		return s, err
	}
	s = LostShard{Shard: t.shard, Point: Position(t.point), Last: max(t.point.Seq, state.Tail)}
	for _, info := range infos {
		s.Last = max(s.Last, info.Last)
	}
	s.HeadLost = state.Tail < s.Last
	return s, nil
}

// moveObjects reports whether it has found any.
func (t divergedShard) moveObjects(ctx context.Context) (bool, error) {
	r := t.Repo
	rec, err := t.beyond(ctx)
	if err != nil {
		return false, err
	}
	newestKey, err := t.giveUpKeys(ctx, rec)
	if err != nil {
		return false, err
	}
	tombstone, err := r.Tombstone(ctx, t.shard)
	if err != nil {
		return false, err
	}
	if err := t.checkUnfinished(ctx); err != nil {
		return false, err
	}
	keys := rec.givenUp()
	found := len(keys) > 0
	if newestKey != "" && !slices.Contains(keys, newestKey) {
		keys = append(keys, newestKey)
	}
	g, copying := errgroup.WithContext(ctx)
	g.SetLimit(r.o.Parallel)
	for _, key := range keys {
		g.Go(func() error { return r.copyAside(copying, key, t.aside) })
	}
	if err := g.Wait(); err != nil {
		return false, err
	}
	if err := t.checkUnfinished(ctx); err != nil { // copying may take long, and the other region may reuse a key's name
		return false, err
	}
	if tombstone != nil && tombstone.Position.Seq > t.point.Seq {
		if err := r.store.Delete(ctx, bucketkeys.Tombstone(t.shard)); err != nil {
			return false, err
		}
	}
	return found, r.Discard(ctx, rec)
}

// beyond plans to give up the segments, spilled entries and snapshots that a log which ends at the point does not have.
func (t divergedShard) beyond(ctx context.Context) (*Recovered, error) {
	r, rec := t.Repo, &Recovered{Shard: t.shard, Position: Position(t.point)}
	p, err := r.Part(ctx, t.shard, &storedHead{Initialized: true, Sealed: rec.Sealed(r.now()), Tail: t.point.Seq})
	if err != nil {
		return nil, err
	}
	rec.giveUp(&p.Stored, p.State, whyDiverged)
	all, err := RequireReadable(r.List(ctx))
	if err != nil {
		return nil, err
	}
	for _, s := range all { // Part ignores cuts, from which no log continues
		if s.Err == nil && s.Manifest.Cut && slices.ContainsFunc(s.Manifest.Shards, func(s Shard) bool { return s.Shard == t.shard && s.Position.Seq > t.point.Seq }) {
			rec.giveUpSnapshot(s.Manifest, whyDiverged)
		}
	}
	spills, err := r.ShardObjects(t.shard).ListSpills(ctx)
	for _, s := range spills {
		if s.Seq > t.point.Seq {
			rec.BeyondSegments = append(rec.BeyondSegments, PlanObject{s.Key, s.Size, whyDiverged})
		}
	}
	return rec, err
}

// giveUpKeys adds the data keys after the last one that both regions have. It returns the newest key's object, which
// opens the whole log, or "".
func (t divergedShard) giveUpKeys(ctx context.Context, rec *Recovered) (newest string, _ error) {
	keys := t.Repo.o.Keys
	ours, err := keys.Shard(t.shard).Objects(ctx)
	if err != nil || len(ours) == 0 {
		return "", err
	}
	theirs, err := keys.In(t.Other).Shard(t.shard).Objects(ctx)
	if err != nil {
		return "", err
	}
	for _, o := range slices.Backward(ours) {
		if slices.ContainsFunc(theirs, func(other s3segments.ObjectInfo) bool { return other.Key == o.Key }) {
			here, hereErr := t.Repo.store.Get(ctx, o.Key)
			there, thereErr := t.Other.Get(ctx, o.Key)
			if err := errors.Join(hereErr, thereErr); err != nil {
				return "", err
			}
			if bytes.Equal(here, there) {
				break
			}
		}
		rec.BeyondSegments = append(rec.BeyondSegments, PlanObject{o.Key, o.Size, whyDiverged})
	}
	return ours[len(ours)-1].Key, nil
}
