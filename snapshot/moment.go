package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// point is the state of a shard that is asked for: by an entry, by a moment, or with neither the present one.
type point struct {
	seq uint64
	at  time.Time
}

func (p point) String() string {
	if p.at.IsZero() {
		return fmt.Sprintf("entry %d", p.seq)
	}
	return moment.Format(p.at)
}

// target is a point that was found in the log.
type target struct {
	point
	upTo    uint64
	past    bool   // it is not the present state
	note    string // for people, if a clock has stepped
	history compared
}

// locate checks a shard's history and finds the last entry that a point takes in.
func (r *Repo) locate(ctx context.Context, src Source, want point, p *meter) (t target, err error) {
	if want.seq > 0 && !want.at.IsZero() {
		return t, errors.New("both a point in time and a last entry were specified: use only one of them")
	}
	if t.history, err = r.compareHistory(ctx, src.Shard, src.Head); err != nil {
		return t, err
	}
	l := r.shardLog(src.Shard, src.Head)
	t.point = want
	if !want.at.IsZero() {
		t.past = true
		t.upTo, t.note, err = l.lastBefore(ctx, want, p)
		return t, err
	}
	state, err := l.entries().State(ctx)
	switch t.upTo = state.Tail; {
	case err != nil:
	case want.seq > state.Tail:
		err = l.refuse(ctx, fmt.Errorf("%w: the log ends at entry %d, but a snapshot up to entry %d was requested", ErrBeyondLog, state.Tail, want.seq))
	case want.seq > 0:
		t.upTo, t.past = want.seq, want.seq < state.Tail
	}
	return t, err
}

// lastBefore finds the last entry that is stamped before a moment. An entry is stamped after its
// commands have come and before any of them is answered. So up to there the log has all that was
// acknowledged before the moment, and unless a clock went back nothing that was sent after it.
func (l *shardLog) lastBefore(ctx context.Context, want point, p *meter) (seq uint64, note string, err error) {
	if want.at.After(l.repo.now()) { // more may be acknowledged until then
		return 0, "", l.refuse(ctx, fmt.Errorf("%v is in the future", want))
	}
	p.phase(Progress{Phase: PhaseSearch, Shard: l.shard})
	found, err := l.findMoment(ctx, want.at, lastOccurrence, p.steps)
	switch {
	case err != nil:
		return 0, "", asHistoryError(err)
	case found.gone || found.seq == 0:
		return 0, "", l.refuse(ctx, tooEarly(want))
	case found.cut.Next.Seq == 0:
		return found.seq, "", l.checkMirrored(ctx, found.seq, want.at)
	}
	return found.seq, steppedNote(found.cut, want), nil
}

// occurrence chooses among the places of a moment in a log whose clock has stepped back across it.
type occurrence int

const (
	lastOccurrence  occurrence = iota // the log up to it lacks no earlier write
	firstOccurrence                   // the log after it lacks no later write
)

// foundMoment is the place of a moment in a log.
type foundMoment struct {
	seq  uint64 // the entry before it; 0: the log begins later
	gone bool   // entries after the moment may have been cleaned up
	cut  logread.Cut
}

// findMoment is the search behind every point in time, of snapshots, restores and change streams.
func (l *shardLog) findMoment(ctx context.Context, t time.Time, which occurrence, progress func(done, total int)) (foundMoment, error) {
	cut, err := l.entries().Before(ctx, t, progress)
	found := foundMoment{seq: cut.Last.Seq, cut: cut}
	if which == firstOccurrence && cut.Stepped() {
		found.seq = cut.Next.Seq - 1
	}
	if err != nil || found.seq == 0 || slices.ContainsFunc(cut.Choices, func(s logread.Stamp) bool { return s.Seq == found.seq }) {
		return found, err
	}
	// The entry is not kept, but a snapshot that ends with it knows its time.
	all, err := l.repo.listFor(ctx, l.shard)
	found.gone = !slices.ContainsFunc(partsOf(all, l.shard), func(c candidate) bool {
		return c.shard.Position.Seq == found.seq && c.shard.EntryTime.Before(t)
	})
	return found, err
}

func tooEarly(want point) error { return fmt.Errorf("the log does not go back to %v", want) }

// maxChoices bounds the entries that a note offers.
const maxChoices = 20

// steppedNote names the entries to choose from where a moment is in the log more than once.
func steppedNote(cut logread.Cut, want point) string {
	if !cut.Stepped() {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "timestamps in the log go backwards across %v. "+
		"The log is replayed up to entry %d so that no write is missing, although entry %d has timestamp %s. To choose another end point:",
		want, cut.Last.Seq, cut.Next.Seq, moment.Format(cut.Next.Time))
	for i, c := range cut.Choices {
		if i < maxChoices-1 || c == cut.Last {
			fmt.Fprintf(&b, "\n  --at-seq %d   timestamp %s", c.Seq, moment.Format(c.Time))
		}
	}
	if more := len(cut.Choices) - maxChoices; more > 0 {
		fmt.Fprintf(&b, "\n  and %d more before the last", more)
	}
	return b.String()
}

// wholeReach is Reach by a listing of the whole log, which shows its holes, and where the log ends.
func (l *shardLog) wholeReach(ctx context.Context) (reach *Reach, tail uint64, err error) {
	kept, err := l.entries().Kept(ctx)
	if err == nil {
		reach, err = l.reachSearch(ctx).from(ctx, kept.First)
	}
	return reach, kept.Tail, err
}

// refuse is ErrOutOfReach with the reason and what can be had.
func (l *shardLog) refuse(ctx context.Context, why error) error {
	reach, tail, err := l.wholeReach(ctx)
	if reach == nil {
		return errors.Join(fmt.Errorf("%w: %w, and no other restore point is known", ErrOutOfReach, why), err)
	}
	return fmt.Errorf("%w: %w. Choose from %v to %s (entry %d)", ErrOutOfReach, why, reach, moment.Format(l.repo.now()), tail)
}

// explainGone tells a point that was cleaned up from a log that is damaged. Other errors stay.
func (l *shardLog) explainGone(ctx context.Context, t target, err error) error {
	if t.past && cleanedUp(err) {
		if reach, _, _ := l.wholeReach(ctx); reach != nil && t.upTo < reach.Seq {
			return l.refuse(ctx, fmt.Errorf("%w (%w)", tooEarly(t.point), s3segments.ErrMissing))
		}
	}
	return err
}

// date gives a snapshot of an earlier state its Moment. Whatever a primary's clock said, it must not
// pass for newer than one that is further in the log.
func (r *Repo) date(ctx context.Context, m *Manifest, part *Shard, at time.Time) error {
	all, err := r.List(ctx)
	if at.IsZero() {
		at = part.EntryTime
	}
	latest := []time.Time{at, m.AsOf()}
	for _, c := range partsOf(all, part.Shard) {
		if c.shard.Position.Seq > part.Position.Seq {
			latest = append(latest, c.manifest.AsOf().Add(-time.Nanosecond))
		}
	}
	m.Moment = slices.MinFunc(latest, time.Time.Compare).UTC()
	return err
}
