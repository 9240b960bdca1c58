package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

const (
	reportEvery = 250 * time.Millisecond
	rateOver    = 8 // reports
)

// Phase is what an import is doing.
type Phase string

// The phases. A copy by SCAN is never following: it is checking in its second pass, and then copied.
const (
	PhaseConnecting Phase = "connecting"
	PhaseCopying    Phase = "copying"
	PhaseFollowing  Phase = "following"
	PhaseChecking   Phase = "checking"
	PhaseCopied     Phase = "copied"
	PhaseSwitching  Phase = "switching"
)

// Progress is how far an import is.
type Progress struct {
	Phase                 Phase
	Keys, TotalKeys       int64  // copied, and at the sources
	Bytes, BytesPerSecond int64  // sent to the cluster
	LagBytes              int64  // of the sources' streams that are not committed
	Skipped               int64  // keys and other things left out
	Problem               string // what is being waited out
	Cause                 error  // Problem as an error, for an advice.Wording
}

// String is one line for people.
func (p Progress) String() string {
	text, rate := string(p.Phase), bytesize.Size(p.BytesPerSecond).Human()
	switch p.Phase {
	case PhaseCopying, PhaseChecking:
		text += fmt.Sprintf(": %d of %d keys, %s/s", p.Keys, p.TotalKeys, rate)
	case PhaseFollowing:
		lag := bytesize.Size(p.LagBytes).Human() + " behind"
		if p.Problem != "" { // the source may have had writes since it last answered
			lag = "lag unknown"
		}
		text += fmt.Sprintf(": %d keys, %s/s, %s", p.TotalKeys, rate, lag)
	}
	if p.Skipped > 0 {
		text += fmt.Sprintf(", %d skipped", p.Skipped)
	}
	if p.Problem != "" {
		text += "; retrying: " + p.Problem
	}
	return text
}

// Result is what came of an import.
type Result struct {
	Switched    bool
	Keys        int64         // in the cluster
	Compared    int           // keys whose values were held against the source's
	Waited      time.Duration // from the pause until applications could turn
	PausedUntil time.Time     // zero: no source resumes writes by itself
	Notes       []string      // what was left out, changed meanwhile, or is still to be done
}

// String is the text for people.
func (r Result) String() string {
	lines := slices.Clone(r.Notes)
	if !r.Switched {
		return strings.Join(append(lines, fmt.Sprintf("Copied %d keys. Later writes to the source are not replicated, and the cluster does not accept writes yet.", r.Keys),
			"Stop the writers, then run this again with --switch --writers-stopped."), "\n")
	}
	lines = append(lines, fmt.Sprintf("Switched in %d ms: %d keys, %d of them compared. Point your applications at the cluster now.", r.Waited.Milliseconds(), r.Keys, r.Compared))
	if !r.PausedUntil.IsZero() {
		lines = append(lines, fmt.Sprintf("The source's writes stay paused until %s. Shut it down before then: writes that it accepts later are not copied.",
			r.PausedUntil.UTC().Format("2006-01-02 15:04:05 UTC")))
	}
	return strings.Join(lines, "\n")
}

// meter gathers Progress from all goroutines.
type meter struct {
	begun atomic.Bool // in the cluster
	bytes atomic.Int64

	mu       sync.Mutex
	sources  []*source // nil between attempts
	phase    Phase     // "": as the sources are
	problems map[string]error
}

func (m *meter) start(sources []*source) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sources, m.phase, m.problems = sources, "", map[string]error{}
	m.begun.Store(true)
}

func (m *meter) interrupted(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sources, m.phase, m.problems = nil, "", map[string]error{"": err}
}

func (m *meter) setPhase(p Phase) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.phase = p
}

// problem notes what a part of the attempt is waiting out; nil when that is over.
func (m *meter) problem(part string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if delete(m.problems, part); err != nil {
		m.problems[part] = err
	}
}

func (m *meter) now() Progress {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := Progress{Phase: PhaseFollowing, Bytes: m.bytes.Load(), Cause: joinProblems(m.problems)}
	if p.Cause != nil {
		p.Problem = p.Cause.Error()
	}
	if m.sources == nil {
		p.Phase = PhaseConnecting
	}
	for _, s := range m.sources {
		keys := s.keys.Load()
		p.TotalKeys += keys
		if !s.whole.Load() {
			p.Phase, keys = PhaseCopying, min(keys, s.copied.Load())
		}
		p.Keys += keys
		p.Skipped += int64(s.left.Count())
		if s.link != nil {
			p.LagBytes += max(0, s.head.Load()-max(s.committed.Load(), s.link.Start.Offset))
		}
	}
	p.Phase = cmp.Or(m.phase, p.Phase)
	return p
}

// joinProblems returns one error of a single line, in a stable order. It is nil if there is no problem.
func joinProblems(problems map[string]error) error {
	byText := func(a, b error) int { return strings.Compare(a.Error(), b.Error()) }
	all := slices.SortedFunc(maps.Values(problems), byText)
	if len(all) == 0 {
		return nil
	}
	joined := all[0]
	for _, err := range all[1:] {
		joined = fmt.Errorf("%w; %w", joined, err)
	}
	return joined
}

// report tells of the progress until ctx ends, and once more.
func (m *meter) report(ctx context.Context, tell func(Progress)) {
	type reading struct {
		at    time.Time
		bytes int64
	}
	past := []reading{{at: time.Now()}}
	for over := false; !over; {
		if over = backoff.Sleep(ctx, reportEvery) != nil; !m.begun.Load() {
			continue
		}
		p := m.now()
		p.BytesPerSecond = (p.Bytes - past[0].bytes) * 1000 / max(time.Since(past[0].at).Milliseconds(), 1)
		past = append(past[max(0, len(past)-rateOver):], reading{time.Now(), p.Bytes})
		tell(p)
	}
}
