package mirror

import (
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestIdleRequestsAreBounded(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		a.snapshot("s")
		a.shard(etcdfence.Active)
		a.segment(1)
		run(t, a.copier(b))
		time.Sleep(time.Minute + heartbeatEvery/2)
		a.local.requests.Store(0)
		b.far.requests.Store(0)
		time.Sleep(time.Minute)
		if source, destination := a.local.requests.Load(), b.far.requests.Load(); source > 12 || destination > 26 {
			t.Errorf("%d requests to the source and %d to the destination in a minute", source, destination)
		}
		if s, err := ReadHeartbeat(t.Context(), b.Store); err != nil || s.Lag(time.Now()) > 2*pollEvery {
			t.Errorf("the heartbeat is %+v: %v", s, err)
		}
	})
}

func TestLag(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		registry := prometheus.NewRegistry()
		registry.MustRegister(Collector(a.Etcd, func() []string { return []string{name} }))
		afterAMinute := func(lag, failing float64) {
			t.Helper()
			time.Sleep(time.Minute)
			all, err := registry.Gather()
			must(t, err)
			if all[0].Metric[0].Gauge.GetValue() != failing || math.Abs(all[1].Metric[0].Gauge.GetValue()-lag) > 10 {
				t.Fatalf("want a lag of %v s, and failing %v: %v", lag, failing, all)
			}
		}
		stop := run(t, a.copier(b))
		afterAMinute(0, 0)
		a.write(0) // and it is not sealed
		afterAMinute(60, 0)
		a.segment(0)
		afterAMinute(0, 0)
		stop()
		afterAMinute(60, 1)
		a.segment(0)
		b.far.intercept(func(*http.Request) error { return errOutage })
		stop = run(t, a.copier(b))
		afterAMinute(120, 1)
		b.far.before.Store(nil)
		time.Sleep(time.Second)
		afterAMinute(0, 0)
		stop()
		must(t, Forget(t.Context(), a.Etcd, name, b.Store.URL("")))
		if all, err := registry.Gather(); len(all) > 0 || err != nil {
			t.Errorf("a forgotten mirror has the metrics %v: %v", all, err)
		}
	})
}
