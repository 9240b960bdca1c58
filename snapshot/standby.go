package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
)

// MirrorHeartbeatKey is the first of the objects in which a mirror reports how far it has copied.
const MirrorHeartbeatKey = bucketkeys.MirrorHeartbeat

// ErrNotMirrored reports a point in time that a standby is not known to have reached.
var ErrNotMirrored = errors.New("this standby may lack earlier writes of the primary region")

// checkMirrored requires proof that nothing was written between a log's last entry and a time. In a standby, only the
// mirror's report tells an idle source from one that is cut off. Error: ErrNotMirrored.
func (l *shardLog) checkMirrored(ctx context.Context, last uint64, at time.Time) error {
	state, err := l.entries().State(ctx)
	if err != nil || !state.Sealed.Mode.Standby() {
		return err
	}
	until, err := l.mirroredUntil(ctx, last)
	if err != nil || !at.After(until) {
		return err
	}
	if until.Before(state.Sealed.Time) {
		until = state.Sealed.Time
	}
	return fmt.Errorf("%s: %w. Choose a time before %s, or retry once it has caught up", moment.Format(at), ErrNotMirrored, moment.Format(until))
}

// mirroredUntil returns the time that the mirror has reported, or zero if that report may cover entries after last.
func (l *shardLog) mirroredUntil(ctx context.Context, last uint64) (none time.Time, _ error) {
	var report struct {
		AsOf time.Time      `json:"as_of"`
		Ends map[int]uint64 `json:"ends"`
	}
	b, err := rolling.Read(ctx, l.repo.store, MirrorHeartbeatKey)
	if errors.Is(err, s3segments.ErrNotFound) {
		return none, nil
	} else if err == nil {
		err = json.Unmarshal(b, &report)
	}
	if err != nil {
		return none, fmt.Errorf("%s: %w", l.repo.store.URL(MirrorHeartbeatKey), err)
	}
	end, reported := report.Ends[l.shard]
	if !reported { // the mirror has just started, or is of an earlier version
		stored, err := l.repo.headOrStored(ctx, l.shard, nil)
		if err != nil {
			return none, err
		}
		state, err := stored.State(ctx)
		if err != nil {
			return none, err
		}
		end = state.Tail
	}
	if end > last {
		return none, nil
	}
	return report.AsOf, nil
}

// outsideLog reports whether an object that a mirror has copied is not, or not yet, part of a shard's log: it is of
// the history that a promotion has discarded, or ahead of a standby's pointer.
func outsideLog(sealed etcdfence.Sealed, last uint64, epoch int64) bool {
	return sealed.Mode.Lost.Has(last, epoch) || sealed.Mode.Standby() && last > sealed.Seq
}

// Furthest returns a shard's part of the snapshot that reaches furthest into its log, or nil if there is none.
// Error: ErrNewerFormat.
func Furthest(ctx context.Context, r *Repo, shard int, lost etcdfence.Lost) (*Shard, error) {
	found, err := r.candidates(ctx, shard, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(c candidate) bool { return lost.Has(c.shard.Position.Seq, c.shard.Position.Epoch) })
	if found, err = r.withoutStandIns(ctx, shard, found); len(found) == 0 {
		return nil, err
	}
	return found[0].shard, nil
}
