package probe

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// scene is a cluster that is probed in virtual time.
type scene struct {
	*watched
	mu            sync.Mutex
	primary       string
	relay         insight.Outcome
	etcd          error
	probes, reads int
}

func neverClosed(string) string { return "" }

func inScene(t *testing.T, test func(*testing.T, *scene)) {
	bubble.Test(t, func(t *testing.T) {
		s := &scene{watched: &watched{metrics: NewMetrics(), closed: neverClosed}, primary: "n1", relay: insight.Accepted}
		s.read = func(context.Context) (targets, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.reads++
			return targets{serves: true, primaries: map[int]etcdfence.NodeInfo{0: {ID: s.primary, Key: s.primary}}}, s.etcd
		}
		s.probe = func(_ context.Context, to observer.ProbeTarget) (a insight.ProbeAnswer, _ time.Duration) {
			s.mu.Lock()
			defer s.mu.Unlock()
			switch s.probes++; to.Key {
			case "":
				a.Outcome = s.relay
			case s.primary:
				a.Outcome = insight.Accepted
			default:
				a.Outcome = insight.NoPrimary
			}
			return a, 0
		}
		s.endpoint.Store(&fleet.Endpoint{Cluster: "shop", PrimaryPort: 1})
		go s.run(t.Context())
		time.Sleep(Every)
		test(t, s)
	})
}

// after makes a change, and returns the results some time later.
func (s *scene) after(d time.Duration, change func()) Cluster {
	s.mu.Lock()
	change()
	s.mu.Unlock()
	time.Sleep(d)
	return s.results()
}

func total(c prometheus.Collector) (sum float64) {
	r := prometheus.NewRegistry()
	r.MustRegister(c)
	families, _ := r.Gather()
	for _, m := range families[0].Metric {
		sum += m.Counter.GetValue()
	}
	return sum
}

func TestHealthyClusterCostsTwoProbesAPeriod(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		s.after(60*Every, func() { s.probes, s.reads = 0, 0 })
		s.after(0, func() {
			if s.probes != 120 || s.reads > 10 {
				t.Errorf("%d probes and %d reads of etcd", s.probes, s.reads)
			}
		})
	})
}

func TestFailureIsConfirmedAndClears(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		if c := s.after(2*Every, func() { s.relay = insight.Down }); c.Endpoint.For < condition.RefusalGrace {
			t.Errorf("not confirmed: %+v", c)
		}
		if failed, all := total(s.metrics.failures), total(s.metrics.results); failed != 2 || all != 6 {
			t.Errorf("the retries were counted: %v of %v probes failed", failed, all)
		}
		if c := s.after(retryAfter, func() { s.relay = insight.Accepted }); c.fails() {
			t.Errorf("not cleared: %+v", c)
		}
	})
}

func TestPlannedFailoverIsNoFailure(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		if c := s.after(Every, func() { s.primary = "n2" }); c.Primaries[0].Node != "n2" || total(s.metrics.failures) != 0 {
			t.Errorf("%+v", c)
		}
	})
}

func TestOutageOfEtcdIsCountedAndThenForgotten(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		if s.after(6*Every, func() { s.etcd, s.relay = errors.New("no quorum"), insight.NoPrimary }); total(s.metrics.failures) != 6 {
			t.Errorf("%v failures", total(s.metrics.failures))
		}
		if c := s.after(retryAfter, func() { s.etcd = nil }); c.Endpoint.For > retryAfter {
			t.Errorf("the relay is blamed for the outage: %+v", c)
		}
	})
}

func TestEndpointIsVerifiedByTheNameThatClientsUse(t *testing.T) {
	for want, status := range map[string]spec.ClusterStatus{
		"db.example.com": {ClusterEndpoint: spec.Endpoint{Address: "db.example.com", Port: 1}},
		"b":              {ClusterEndpoint: spec.Endpoint{Address: "a", Port: 1}, EndpointHosts: []string{"a", "b"}},
	} {
		if to := (targets{status: status}).endpoint(fleet.Endpoint{PrimaryPort: 1}, "b"); to.Addr != "b:1" || to.Name != want {
			t.Errorf("got %+v, want %s", to, want)
		}
	}
}

func TestOwnStallOrStopIsNoOutage(t *testing.T) {
	down := insight.Verdict{Outcome: insight.Down}
	if r := (Result{}).followedBy(down, "n1", time.Minute, time.Now()); r.For >= condition.RefusalGrace {
		t.Errorf("one probe counts as an outage of %v", r.For)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	w := &watched{metrics: NewMetrics(), closed: neverClosed, read: func(context.Context) (targets, error) { return targets{serves: true}, nil }}
	w.probe = func(context.Context, observer.ProbeTarget) (insight.ProbeAnswer, time.Duration) {
		stop()
		return insight.ProbeAnswer{Verdict: down}, 0
	}
	w.endpoint.Store(&fleet.Endpoint{Cluster: "shop", PrimaryPort: 1})
	if w.run(ctx); w.results().fails() {
		t.Error("a cancelled probe counts as a failure")
	}
}
