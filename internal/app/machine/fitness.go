package machine

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/machine/peer"
	"github.com/redoubtdb/redoubt/internal/app/machine/rolemove"
	"github.com/redoubtdb/redoubt/internal/app/machine/roster"
)

// moveHistory has the automatic moves that this process has attempted. It is kept in memory, because the disk and etcd
// may be the fault. It is safe for concurrent use.
type moveHistory struct {
	mu  sync.Mutex
	all []timedAttempt
}

type timedAttempt struct {
	rolemove.Attempt
	at time.Time
}

func (h *moveHistory) add(a rolemove.Attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, timedAttempt{a, time.Now()})
}

func (h *moveHistory) recent() (attempts []rolemove.Attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = slices.DeleteFunc(h.all, func(a timedAttempt) bool { return time.Since(a.at) >= rolemove.Memory })
	for _, a := range h.all {
		a.Age = time.Since(a.at)
		attempts = append(attempts, a.Attempt)
	}
	return attempts
}

// fitness returns this machine's report. It waits for neither the disk nor etcd.
func (s *supervisor) fitness() rolemove.Report {
	status, r := s.status.Load(), s.meter.fitness()
	r.Machine, r.Attempts = s.self.Name, s.moves.recent()
	r.MovesOff, r.Stopping = status.Settings.AutomaticMoves != roster.MovesOn, status.Problem == stoppingProblem
	if why := s.withdrawn.Load(); why != nil {
		r.Withdrawn = *why
	}
	return r
}

func askFitness(ctx context.Context, peers peer.Client, machines []roster.Machine) []rolemove.Report {
	return gatherReports(ctx, tick, machines, func(ctx context.Context, m roster.Machine) (rolemove.Report, error) {
		return peer.Fitness.Call(ctx, peers, m, peer.None{})
	})
}

// gatherReports returns a report for each machine. That of a silent machine or an earlier version has only the name,
// so it is neither better nor worse than any other.
func gatherReports(ctx context.Context, within time.Duration, machines []roster.Machine, ask func(context.Context, roster.Machine) (rolemove.Report, error)) []rolemove.Report {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	reports := make([]rolemove.Report, len(machines))
	var all sync.WaitGroup
	for i, m := range machines {
		all.Go(func() {
			if r, err := ask(ctx, m); err == nil {
				reports[i] = r
			}
			reports[i].Machine = m.Name
		})
	}
	all.Wait()
	return reports
}
