package member

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/server/home"
)

const (
	// metricsSocket lets the supervisor serve the member's metrics, with its own port and token.
	metricsSocket  = home.Run + "/etcd.sock"
	vitalsSocket   = home.Run + "/sync.sock"
	metricsTimeout = 5 * time.Second
)

// The metrics of VitalsPage.
const (
	SyncDuration = "etcd_disk_wal_fsync_duration_seconds"
	HasLeader    = "etcd_server_has_leader"
)

// allMetrics gathers the etcd_ metrics of this process.
func allMetrics() ([]*dto.MetricFamily, error) {
	all, err := prometheus.DefaultGatherer.Gather()
	return slices.DeleteFunc(all, func(f *dto.MetricFamily) bool { return !strings.HasPrefix(f.GetName(), "etcd_") }), err
}

// selectMetrics returns a gatherer of some metrics without labels. etcd does not export their collectors, but
// registering a duplicate returns the original.
func selectMetrics(names ...string) prometheus.Gatherer {
	selected := prometheus.NewRegistry()
	all, _ := allMetrics() // it returns all that it could gather
	for _, f := range all {
		if !slices.Contains(names, f.GetName()) {
			continue
		}
		err := prometheus.Register(prometheus.NewGauge(prometheus.GaugeOpts{Name: f.GetName(), Help: f.GetHelp()}))
		if original, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
			selected.MustRegister(original.ExistingCollector)
		}
	}
	return selected
}

// serveMetrics serves a page at a socket. The member runs even if that fails.
func serveMetrics(ctx context.Context, socket string, metrics prometheus.Gatherer, log *slog.Logger) (stop func()) {
	server, err := metricsserver.Start(ctx, metricsserver.Config{Addr: metricsserver.UnixPrefix + socket, Healthy: func() error { return nil }, Metrics: metrics})
	if err != nil {
		log.Warn("cannot serve etcd's metrics", "err", err)
	}
	return func() { _ = server.Close() } // it has nothing to flush
}

// MetricsPage returns the running member's metrics in Prometheus's text format.
func MetricsPage(ctx context.Context, dir home.Dir) (string, error) {
	return readPage(ctx, dir.Path(metricsSocket))
}

// VitalsPage is MetricsPage with only SyncDuration and HasLeader, which takes a fraction of the CPU time.
func VitalsPage(ctx context.Context, dir home.Dir) (string, error) {
	return readPage(ctx, dir.Path(vitalsSocket))
}

func readPage(ctx context.Context, socket string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/metrics", nil)
	if err != nil {
		return "", err
	}
	r, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return "", fmt.Errorf("etcd's metrics: %s", r.Status)
	}
	page, err := io.ReadAll(r.Body)
	return string(page), err
}

// Metrics gathers the member's metrics in another process. A member that is not running has none.
func Metrics(ctx context.Context, dir home.Dir) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		page, err := MetricsPage(ctx, dir)
		if err != nil {
			return nil, nil // an error would fail the whole scrape, including the condition that reports the member
		}
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(strings.NewReader(page))
		return slices.Collect(maps.Values(families)), err
	})
}
