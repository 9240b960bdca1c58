package changes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/snapshot"
)

// A repair replaces a shard's data without a log entry, so a copy that has followed the log is wrong from there on.
// A stream therefore ends at a repair.
//
// An entry number cannot tell whether a consumer has the data from before or after a repair. On an idle shard both are
// at the same entry, and on a busy one a stream passes that entry before the repair's snapshot is published. So a
// position names the repairs that its stream began after, and every other repair ends the stream once it is reached.

// defaultRepairPoll is how often a running stream looks for new repairs.
const defaultRepairPoll = 10 * time.Second

// RepairedError ends a stream at a repair. It is an ErrOtherLog.
type RepairedError struct {
	snapshot.Replacement
	// Resume continues after the last change that was delivered, in spite of the repair.
	Resume Position
}

func (e *RepairedError) Error() string {
	return fmt.Sprintf("a repair replaced the data of shard %d after entry %d, at %s, and no change says how. "+
		"Start over with --snapshot and a new table or position file. A consumer that keeps no copy of the data can instead continue with --from %s",
		e.Shard, e.Seq, moment.Format(e.Time), e.Resume)
}

// Is implements errors.Is.
func (e *RepairedError) Is(target error) bool { return target == ErrOtherLog }

// errAtRepair stops a reader. Stream.Run turns it into a RepairedError.
var errAtRepair = fmt.Errorf("the data after a repair is %w", ErrOtherLog)

// repairMarks is, by shard, the time in Unix milliseconds of the last repair that a stream began after.
type repairMarks map[int]int64

// String returns Position.Repairs.
func (m repairMarks) String() string {
	var b strings.Builder
	for _, shard := range slices.Sorted(maps.Keys(m)) {
		fmt.Fprintf(&b, "%s%d.%d", repairSeparator, shard, m[shard])
	}
	return b.String()
}

// repairSeparator precedes each mark in the text of a position.
const repairSeparator = "-r"

// parseRepairMarks returns the valid parts of Position.Repairs.
func parseRepairMarks(text string) repairMarks {
	m := repairMarks{}
	for mark := range strings.SplitSeq(text, repairSeparator) {
		number, at, _ := strings.Cut(mark, ".")
		shard, shardErr := strconv.ParseUint(number, 10, 16)
		millis, timeErr := strconv.ParseUint(at, 10, 63)
		if shardErr == nil && timeErr == nil {
			m[int(shard)] = int64(millis)
		}
	}
	return m
}

// repairGuard keeps a stream from crossing a repair. It is safe for concurrent use.
type repairGuard struct {
	stream *Stream // only its source and its start are read, which do not change
	marks  string  // of the start, and so of every position that is delivered

	mu        sync.Mutex
	ahead     []snapshot.Replacement // those that the stream did not begin after
	delivered Position
}

// newRepairGuard must precede the loading of data, which then reflects every repair that a new stream is marked with.
func newRepairGuard(ctx context.Context, s *Stream, resumed *Position) (*repairGuard, error) {
	all, err := s.source.cluster.Snapshots.Replacements(ctx)
	if err != nil {
		return nil, fmt.Errorf("look for repairs: %w", err)
	}
	g := &repairGuard{stream: s, delivered: s.start}
	if resumed != nil {
		g.marks = resumed.Repairs
	} else {
		g.marks = g.marksAt(s.start, all)
	}
	g.note(all)
	return g, nil
}

// reached reports whether a position is at or after a repair's entry.
func (g *repairGuard) reached(p Position, r snapshot.Replacement) bool {
	at := p.vector()[r.Shard]
	if p.Shards == "" {
		if r.Shard != g.stream.source.shard {
			return false
		}
		at = p.vector()[0]
	}
	return at.Entry.Seq > r.Seq || (at.Entry.Seq == r.Seq && at.Done == 0)
}

// marksAt returns the stream's marks, with those of the repairs that a position has reached.
func (g *repairGuard) marksAt(p Position, repairs []snapshot.Replacement) string {
	m := parseRepairMarks(g.marks)
	for _, r := range repairs {
		if g.reached(p, r) {
			m[r.Shard] = max(m[r.Shard], r.Time.UnixMilli())
		}
	}
	return m.String()
}

// note takes a listing of the repairs.
func (g *repairGuard) note(all []snapshot.Replacement) {
	m := parseRepairMarks(g.marks)
	ahead := slices.DeleteFunc(all, func(r snapshot.Replacement) bool {
		return r.Time.UnixMilli() <= m[r.Shard] && g.reached(g.stream.start, r)
	})
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ahead = ahead
}

// stopsAfter reports whether a shard's reader must not continue after an entry.
func (g *repairGuard) stopsAfter(shard int, seq uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.ContainsFunc(g.ahead, func(r snapshot.Replacement) bool { return r.Shard == shard && r.Seq <= seq })
}

// check returns a *RepairedError if the delivered changes have reached a repair.
func (g *repairGuard) check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.IndexFunc(g.ahead, func(r snapshot.Replacement) bool { return g.reached(g.delivered, r) })
	if i < 0 {
		return nil
	}
	resume := g.delivered
	resume.Repairs = g.marksAt(resume, g.ahead)
	return &RepairedError{Replacement: g.ahead[i], Resume: resume}
}

// watch looks for new repairs. It returns errAtRepair once the stream has reached one, or else when ctx ends.
func (g *repairGuard) watch(ctx context.Context) error {
	source := g.stream.source
	for {
		if err := backoff.Sleep(ctx, source.repairPoll); err != nil {
			return err
		}
		all, err := source.cluster.Snapshots.Replacements(ctx)
		if err != nil {
			// The positions that are delivered meanwhile lack the mark of a new repair, so it ends the stream later.
			source.cluster.Logger.Debug("cannot look for repairs", "err", err)
			continue
		}
		g.note(all)
		if g.check() != nil {
			return errAtRepair
		}
	}
}

// marking returns a function that adds the stream's marks to the positions of a batch, and delivers it.
func (g *repairGuard) marking(deliver func(Batch) error) func(Batch) error {
	return func(b Batch) error {
		b.From.Repairs, b.To.Repairs = g.marks, g.marks
		for i := range b.Changes {
			b.Changes[i].Position.Repairs = g.marks
		}
		if err := deliver(b); err != nil {
			return err
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		g.delivered = b.To
		return nil
	}
}
