package stores

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// SpreadOverZones puts each member in a zone of its own, with a one-way latency between any two. It needs
// EtcdOptions.PeerLinks.
func (e *Etcd) SpreadOverZones(latency time.Duration) {
	for _, p := range e.PeerLinks() {
		p.SetLatency(latency)
	}
}

// EndpointsFrom returns the client URLs as they are seen from the zone of one member: the others are behind proxies
// with a one-way latency.
func (e *Etcd) EndpointsFrom(t testenv.TB, member int, latency time.Duration) []string {
	t.Helper()
	urls := e.Endpoints()
	for i, url := range urls {
		if i != member {
			scheme, addr, _ := strings.Cut(url, "://")
			p := testenv.NewProxy(t, addr)
			p.SetLatency(latency)
			urls[i] = scheme + "://" + p.Addr()
		}
	}
	return urls
}

// MoveLeader makes a member the leader, without an election timeout.
func (e *Etcd) MoveLeader(ctx context.Context, to int) error {
	from, err := e.FindLeader(ctx)
	if err != nil || from == to {
		return err
	}
	target, err := e.memberStatus(ctx, e.members[to].url)
	if err != nil {
		return fmt.Errorf("member m%d: %w", to, err)
	}
	cli, err := e.dial(e.members[from].url)
	if err != nil {
		return err
	}
	defer cli.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if _, err := cli.MoveLeader(ctx, target.Header.MemberId); err != nil {
		return fmt.Errorf("move etcd's leader from m%d to m%d: %w", from, to, err)
	}
	return nil
}
