package etcdfence

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// slowReportEvery limits how often slow renewals are logged.
	slowReportEvery = 5 * time.Second
	// probeTimeout is how long a member may take to return its status.
	probeTimeout = 500 * time.Millisecond
)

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

// probe is a member's answer to a status request, which needs neither a quorum nor a write.
type probe struct {
	member          string // address; "": none is connected
	stalled, leader bool
}

func (s *Shard) probeMembers(ctx context.Context) []probe {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var members etcdpick.Rotation
	var all sync.WaitGroup
	probes := make([]probe, len(s.cli.Endpoints()))
	for i := range probes {
		all.Go(func() {
			ctx, stream := etcdpick.WithStream(members.With(ctx))
			st, err := pb.NewMaintenanceClient(s.cli.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
			probes[i] = probe{
				member: stream.Member(), stalled: status.Code(err) == codes.DeadlineExceeded,
				leader: err == nil && st.GetLeader() == st.GetHeader().GetMemberId(),
			}
		})
	}
	all.Wait()
	return probes
}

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
