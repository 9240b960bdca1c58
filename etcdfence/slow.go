package etcdfence

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"
)

// slowReportEvery limits how often slow renewals are logged.
const slowReportEvery = 5 * time.Second

// slowReporter logs which etcd member delays a renewal. The member that was asked may only be waiting for a
// stalled leader, so all are probed. It owns the goroutine that does so. The zero value is ready.
type slowReporter struct {
	mu      sync.Mutex
	last    time.Time
	probing sync.WaitGroup
}

// report logs, in the background, that a renewal has waited so long for the member asked.
func (r *slowReporter) report(ctx context.Context, s *Shard, asked string, waited time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.last) < slowReportEvery {
		return
	}
	r.last = time.Now()
	r.probing.Go(func() {
		slow, leader := slowMember(s.probeMembers(ctx), asked)
		if ctx.Err() == nil {
			s.log.Warn("etcd is slow to renew the lease, sending renewals to all members", "slow_member", slow, "etcd_leader", leader, "waited", waited)
		}
	})
}

func (r *slowReporter) wait() { r.probing.Wait() }

// slowMember names the members that did not answer a probe, or else the one that was asked, and etcd's leader.
func slowMember(probes []probe, asked string) (slow, leader string) {
	var stalled []string
	for _, p := range probes {
		if p.stalled && p.member != "" {
			stalled = append(stalled, p.member)
		}
		if p.leader {
			leader = p.member
		}
	}
	slices.Sort(stalled)
	return cmp.Or(strings.Join(slices.Compact(stalled), ","), asked, "unknown"), cmp.Or(leader, "unknown")
}
