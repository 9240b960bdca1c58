package mover

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
)

// History has the automatic moves that this process has attempted or declined. It is kept in memory, because the
// disk and etcd may be the fault. It is safe for concurrent use.
type History struct {
	mu    sync.Mutex
	all   []timedAttempt
	stays map[string]timedStay // by primary
}

// stayMemory outlasts the pause between two reviews of a lasting fault.
const stayMemory = 4 * complainEvery

type timedStay struct {
	health.Stay
	at time.Time
}

type timedAttempt struct {
	rolemove.Attempt
	at time.Time
}

// Add records an attempt.
func (h *History) Add(a rolemove.Attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, timedAttempt{a, time.Now()})
}

func (h *History) recent() (attempts []rolemove.Attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = slices.DeleteFunc(h.all, func(a timedAttempt) bool { return time.Since(a.at) >= rolemove.Memory })
	for _, a := range h.all {
		a.Age = time.Since(a.at)
		attempts = append(attempts, a.Attempt)
	}
	return attempts
}

func (h *History) noteStay(primary string, s health.Stay) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stays == nil {
		h.stays = map[string]timedStay{}
	}
	h.stays[primary] = timedStay{s, time.Now()}
}

func (h *History) recentStays() map[string]health.Stay {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.stays, func(_ string, s timedStay) bool { return s.Why == "" || time.Since(s.at) >= stayMemory })
	all := map[string]health.Stay{}
	for primary, s := range h.stays {
		all[primary] = s.Stay
	}
	return all
}

// DescribeMoves adds to the machine's vitals why primaries stay where they are, and which voters it cannot reach.
func (mv *Mover) DescribeMoves(v *health.Vitals) {
	settings := mv.Status().Settings
	v.MovesOff, v.Stays = settings != nil && settings.AutomaticMoves == roster.MovesOff, mv.History.recentStays()
	v.Unreached = mv.links.failing()
}

// Fitness returns this machine's report. It waits for neither the disk nor etcd.
func (mv *Mover) Fitness() rolemove.Report {
	status, r := mv.Status(), mv.Meter.Fitness()
	r.Machine, r.Attempts = mv.Self.Name, mv.History.recent()
	r.MovesOff, r.Stopping = status.Settings.AutomaticMoves != roster.MovesOn, status.Problem == roster.StoppingProblem
	r.EtcdStalled = !status.Quorum || status.Serving == 0
	r.Unreached = slices.Sorted(maps.Keys(mv.links.failing()))
	r.LostBucket = mv.lostBucket.Load()
	if why := mv.withdrawn.Load(); why != nil {
		r.Withdrawn = *why
	}
	return r
}
