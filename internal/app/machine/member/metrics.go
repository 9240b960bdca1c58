package member

import (
	"context"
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

	"github.com/redoubtdb/redoubt/internal/app/machine/home"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

const (
	// metricsSocket lets the supervisor serve the member's metrics, with its own port and token.
	metricsSocket  = home.Run + "/etcd.sock"
	metricsTimeout = 5 * time.Second
)

// serveMetrics serves the etcd_ metrics of this process. The member runs even if that fails.
func serveMetrics(ctx context.Context, dir home.Dir, log *slog.Logger) (stop func()) {
	server, err := metricsserver.Start(ctx, metricsserver.Config{
		Addr: metricsserver.UnixPrefix + dir.Path(metricsSocket), Healthy: func() error { return nil },
		Metrics: prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
			all, err := prometheus.DefaultGatherer.Gather()
			return slices.DeleteFunc(all, func(f *dto.MetricFamily) bool { return !strings.HasPrefix(f.GetName(), "etcd_") }), err
		}),
	})
	if err != nil {
		log.Warn("cannot serve etcd's metrics", "err", err)
	}
	return func() { _ = server.Close() } // it has nothing to flush
}

// MetricsPage returns the running member's metrics in Prometheus's text format.
func MetricsPage(ctx context.Context, dir home.Dir) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", dir.Path(metricsSocket))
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
