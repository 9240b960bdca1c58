package etcdfence

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// probeTimeout is how long a member may take to return its status.
const probeTimeout = 500 * time.Millisecond

// probe is a member's answer to a status request, which needs neither a quorum nor a write.
type probe struct {
	member          string // address; "": none is connected
	stalled, leader bool
	status          *pb.StatusResponse // nil: no answer
	rtt             time.Duration
}

// probeMembers sends one status request for each endpoint, over the client's open connections.
func (c *conn) probeMembers(ctx context.Context) []probe {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	cli, err := c.client(ctx)
	if err != nil {
		return []probe{{}}
	}
	var all sync.WaitGroup
	probes := make([]probe, max(1, len(cli.Endpoints())))
	for i := range probes {
		all.Go(func() {
			ctx, stream := etcdpick.WithStream(etcdpick.Probe(ctx, i))
			sent := time.Now()
			st, err := cli.memberStatus(ctx)
			probes[i] = probe{
				member: stream.Member(), stalled: status.Code(err) == codes.DeadlineExceeded, status: st, rtt: time.Since(sent),
				leader: err == nil && st.GetLeader() == st.GetHeader().GetMemberId(),
			}
		})
	}
	all.Wait()
	return probes
}

// memberStatus avoids the client's own Status, which opens a new connection for each request.
func (cli *etcdClient) memberStatus(ctx context.Context) (*pb.StatusResponse, error) {
	if conn := cli.ActiveConnection(); conn != nil {
		return pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
	}
	if cli.Maintenance == nil {
		return nil, errors.New("the client has no maintenance API")
	}
	st, err := cli.Status(ctx, "") // in etcd's own process
	return (*pb.StatusResponse)(st), err
}

// Members is what one probe has shown of etcd's members.
type Members struct {
	RTT      map[uint64]time.Duration // round-trip times of those that answered, by member ID
	Leader   uint64                   // 0: it did not answer
	RaftTerm uint64                   // the highest
	// Healthy says that a different member answered for each endpoint, and that all have the same leader and no alarm.
	Healthy bool
}

// ProbeMembers asks each of etcd's members for its status, and returns within half a second.
func (c *Cluster) ProbeMembers(ctx context.Context) Members { return summarize(c.probeMembers(ctx)) }

// ProbeMembers is that of Cluster, for the shard's own etcd.
func (s *Shard) ProbeMembers(ctx context.Context) Members { return summarize(s.probeMembers(ctx)) }

func summarize(probes []probe) Members {
	m := Members{RTT: map[uint64]time.Duration{}}
	for _, p := range probes {
		if p.status != nil {
			m.RTT[p.status.GetHeader().GetMemberId()] = p.rtt
			m.RaftTerm = max(m.RaftTerm, p.status.RaftTerm)
		}
	}
	for _, p := range probes {
		if p.leader && p.status.RaftTerm == m.RaftTerm { // a deposed leader has an older term
			m.Leader = p.status.Leader
		}
	}
	m.Healthy = m.Leader != 0 && len(m.RTT) == len(probes)
	for _, p := range probes {
		m.Healthy = m.Healthy && p.status.Leader == m.Leader && len(p.status.Errors) == 0
	}
	return m
}
