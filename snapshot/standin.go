package snapshot

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// Two kinds of snapshot count although their manifest cannot be used. An unreadable one may return, and may be the only
// copy of its entries. That of a repair forbids the use of all earlier ones. A stand-in is a manifest that gives such a
// snapshot its place in a shard's log. Nothing can be loaded from it.

// standIn marks a Manifest as one.
type standIn struct {
	err error // why the real one cannot be used
	// estimated is set if the position is only a lower bound: that of the furthest older snapshot.
	estimated bool
}

// repairTime returns the time in the name of a shard's repair. It is false for any other name.
func repairTime(name string, shard int) (time.Time, bool) {
	rest, ok := strings.CutPrefix(name, repairsOf(shard))
	t, err := time.Parse(nameTime, rest)
	return t, ok && err == nil
}

// StandIn describes a shard's part of s, which is one of all, from the metadata of its file. It returns nil unless the
// manifest is unreadable, or is the damaged one of a repair.
func StandIn(ctx context.Context, r *Repo, all []Summary, s Summary, shard int) (*Manifest, error) {
	if s.Err == nil {
		return nil, nil
	}
	created, repair := repairTime(s.Name, shard)
	if counts := isUnreadable(s.Err) || repair && isDamage(s.Err); !counts {
		return nil, nil
	}
	key := rdbKey(s.Name, shard)
	file, err := r.store.Head(ctx, key)
	switch {
	case Classify(err) == s3segments.FaultOutage:
		return nil, err
	case repair:
	case errors.Is(err, s3segments.ErrNotFound): // of other shards
		return nil, nil
	default:
		created = s.published
	}
	pos, known := file.Position()
	part := Shard{Shard: shard, Position: Position(pos), RDB: File{Key: key, Size: file.Size}}
	for _, c := range partsOf(all, shard) {
		if !known && c.manifest.AsOf().Before(created) {
			part.Position = c.shard.Position
		}
	}
	return &Manifest{Name: s.Name, CreatedAt: created, Supersedes: repair, Shards: []Shard{part}, standIn: standIn{s.Err, !known}}, nil
}

// withStandIns returns a copy of a listing in which stand-ins replace the errors, where there are any.
func (r *Repo) withStandIns(ctx context.Context, all []Summary, shard int) ([]Summary, error) {
	with := slices.Clone(all)
	for i, s := range all {
		if m, err := StandIn(ctx, r, all, s, shard); err != nil {
			return nil, err
		} else if m != nil {
			with[i] = Summary{Name: s.Name, Manifest: m, Damage: s.Err}
		}
	}
	slices.SortStableFunc(with, newestFirst)
	return with, nil
}

func (c candidate) isStandIn() bool { return c.manifest.standIn.err != nil }

// withoutStandIns is for callers that take the furthest candidate and the segments after it for all that a bucket has.
// It fails if that would leave out entries of an unreadable snapshot, or undo a repair.
func (r *Repo) withoutStandIns(ctx context.Context, shard int, found []candidate) ([]candidate, error) {
	if i := slices.IndexFunc(found, func(c candidate) bool { return c.isStandIn() && c.manifest.Supersedes }); i >= 0 {
		found = found[:i+1]
	}
	usable, base := slices.DeleteFunc(slices.Clone(found), candidate.isStandIn), uint64(0)
	if len(usable) > 0 {
		base = usable[0].shard.Position.Seq
	}
	for _, c := range found {
		if !c.isStandIn() {
			break
		}
		infos, err := r.ShardObjects(shard).ListRange(ctx, base+1, math.MaxUint64)
		if err != nil {
			return nil, err
		}
		if m := c.manifest; m.Supersedes || m.standIn.estimated || s3segments.Extent(infos, base+1) < c.shard.Position.Seq {
			return nil, m.standIn.err
		}
	}
	return usable, nil
}

// loadable is candidates and withoutStandIns.
func (r *Repo) loadable(ctx context.Context, shard int, maxSeq uint64) ([]candidate, error) {
	found, err := r.candidates(ctx, shard, maxSeq)
	if err != nil {
		return nil, err
	}
	return r.withoutStandIns(ctx, shard, found)
}

// RequireReadable passes on the results of Repo.List, but fails if a manifest is unreadable. It is for decisions
// that cannot be revised when that manifest returns, such as those of a recovery.
func RequireReadable(all []Summary, err error) ([]Summary, error) {
	if i := slices.IndexFunc(all, func(s Summary) bool { return isUnreadable(s.Err) }); i >= 0 && err == nil {
		return nil, all[i].Err
	}
	return all, err
}
