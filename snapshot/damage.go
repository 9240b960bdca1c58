package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/damage"
)

// markDamaged sets Summary.Damage from the records in a listing.
func (r *Repo) markDamaged(ctx context.Context, listing damage.Listing, all []Summary) error {
	found, err := listing.Snapshots(ctx, r.store)
	for _, f := range found {
		switch i := slices.IndexFunc(all, func(s Summary) bool { return s.Name == f.Snapshot }); {
		case i < 0:
		case f.Unreadable:
			all[i].Damage = cmp.Or[error](all[i].Damage, &s3segments.UnreadableError{Key: f.Key, Reason: f.Problem})
		default:
			all[i].Damage = fmt.Errorf("%w: %v", ErrDamaged, f)
		}
	}
	return err
}

func withoutDamaged(all []Summary) []Summary {
	return slices.DeleteFunc(slices.Clone(all), func(s Summary) bool { return s.Damage != nil })
}

// afterDamage returns the first entry after the last break that a scrub has found in the log, or 0. readable is false
// if no snapshot makes up for the damage.
func (s reachSearch) afterDamage(ctx context.Context, records damage.Listing) (begin uint64, readable bool, _ error) {
	l := s.log
	found, err := records.Findings(ctx, l.repo.store, l.shard)
	if len(found) == 0 {
		return 0, true, err
	}
	for _, f := range found {
		if f.Kind == damage.DataKey {
			return 0, false, nil
		}
		if broken, err := l.stillBroken(ctx, f); err != nil {
			return 0, false, err
		} else if broken {
			begin = max(begin, f.Last+1)
		}
	}
	all, err := s.snapshots()
	if err == nil {
		all, err = l.repo.withStandIns(ctx, all, l.shard)
	}
	for _, c := range partsOf(slices.DeleteFunc(slices.Clone(all), func(s Summary) bool { return s.Damage == nil }), l.shard) {
		if c.manifest.Supersedes { // nothing earlier leads past it
			begin = max(begin, c.shard.Position.Seq+1)
		}
	}
	return begin, true, err
}

// stillBroken is false once the entries are back, or a recovery has ended the log before them.
func (l *shardLog) stillBroken(ctx context.Context, f damage.Finding) (bool, error) {
	if f.Last == 0 {
		return false, nil
	}
	if l.head != nil {
		state, err := l.head.State(ctx)
		if err != nil || state.Tail < f.Last || f.Kind != damage.Head && state.Sealed.Seq < f.Last {
			return false, err
		}
	}
	infos, err := l.segments.ListRange(ctx, f.First, f.Last)
	infos = slices.DeleteFunc(infos, func(s s3segments.SegmentInfo) bool { return s.Key == f.Key })
	return len(s3segments.Holes(infos, f.First, f.Last)) > 0, err
}

// CheckFiles downloads a snapshot's files and compares their SHA-256. It needs no key. Errors: ErrDamaged, s3segments.ErrUnreadable.
func CheckFiles(ctx context.Context, r *Repo, m *Manifest) error {
	return errors.Join(r.inspect(ctx, m, false, newMeter(nil)))
}

// foundations returns the kept snapshots that take the place of what a plan deletes: for each shard the one from which
// the remaining log continues, and the newest cut if older ones are removed.
func (p *Plan) foundations(inv inventory) (all []*Manifest) {
	among := func(list []PlanSnapshot) (found []Summary) {
		for _, c := range inv.snapshots {
			if slices.ContainsFunc(list, func(s PlanSnapshot) bool { return s.Name == c.Name }) {
				found = append(found, c.Summary)
			}
		}
		return found
	}
	kept, removed, isCut := among(p.Keep), among(p.Remove), func(s Summary) bool { return s.Manifest.Cut }
	if i := slices.IndexFunc(kept, isCut); i >= 0 && slices.ContainsFunc(removed, isCut) {
		all = append(all, kept[i].Manifest)
	}
	for _, s := range p.Shards {
		folder := bucketkeys.Segments(s.Shard)
		if len(partsOf(removed, s.Shard)) == 0 && !slices.ContainsFunc(p.Delete, func(o PlanObject) bool { return strings.HasPrefix(o.Key, folder) }) {
			continue
		}
		parts := partsOf(kept, s.Shard)
		for len(parts) > 1 && parts[1].shard.Position.Seq <= s.Floor {
			parts = parts[1:]
		}
		if len(parts) > 0 {
			all = append(all, parts[0].manifest)
		}
	}
	return all
}

// confirm reads the snapshots that are not in read yet, and adds their damage or nil. It is false if one is damaged.
func (r *Repo) confirm(ctx context.Context, all []*Manifest, read map[string]error, p *meter) (intact bool, err error) {
	defer p.end()
	for _, m := range all {
		if _, done := read[m.Name]; done {
			continue
		}
		if read[m.Name], err = r.inspect(ctx, m, false, p); err != nil || read[m.Name] != nil {
			return false, err
		}
	}
	return true, nil
}

// CleanedUpTo returns the last entry of a shard that its latest recorded clean-up was free to delete, or 0.
func CleanedUpTo(ctx context.Context, r *Repo, shard int) (uint64, error) {
	plans, err := r.objects(ctx, gcPrefix)
	for _, o := range slices.Backward(plans) {
		b, err := r.store.Get(ctx, o.Key)
		if Classify(err) == s3segments.FaultOutage {
			return 0, err
		}
		var p struct{ Shards []PlanShard }
		if json.Unmarshal(b, &p) != nil {
			continue
		}
		if i := slices.IndexFunc(p.Shards, func(s PlanShard) bool { return s.Shard == shard }); i >= 0 {
			return p.Shards[i].Floor, nil
		}
	}
	return 0, err
}
