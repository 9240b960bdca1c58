package servers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// idleRequests is how many requests a second a sole server with one idle cluster may send to etcd. They cause most of
// its CPU time. It sends about 40.
const idleRequests = 50

// etcdRequests counts the calls and streams that the machine's member has received.
func (m *machine) etcdRequests(ctx context.Context) (total float64, _ error) {
	all, err := member.Metrics(ctx, m.Dir).Gather()
	for _, f := range all {
		if f.GetName() == "etcd_server_client_requests_total" {
			for _, series := range f.GetMetric() {
				total += series.GetCounter().GetValue()
			}
			return total, nil
		}
	}
	return 0, errors.Join(err, errors.New("etcd does not count its requests"))
}

// becomesQuiet waits for one period of audits within idleRequests. A stall of the test machine spoils only its own period.
func (m *machine) becomesQuiet() {
	m.t.Helper()
	testenv.Eventually(m.t, 3*patience, "few requests to etcd", func(ctx context.Context) error {
		began := time.Now()
		before, err := m.etcdRequests(ctx)
		if err == nil {
			err = backoff.Sleep(ctx, etcdwatch.DefaultAudit)
		}
		if err != nil {
			return err
		}
		after, err := m.etcdRequests(ctx)
		rate := (after - before) / time.Since(began).Seconds()
		if m.t.Logf("%.1f requests to etcd a second", rate); rate > idleRequests {
			return fmt.Errorf("%.1f a second, want at most %d", rate, idleRequests)
		}
		return err
	})
}
