package componentcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/internal/base/textfile"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

// metricsOptions are the flags for /metrics and /healthz.
type metricsOptions struct {
	listen    string
	tokenFile string
	open      bool
}

// minMetricsToken is how long a token must be, in bytes.
const minMetricsToken = 16

func (o *metricsOptions) addFlags(set *pflag.FlagSet, listen string) {
	set.StringVar(&o.listen, "metrics-listen", "", listen+" (default: none)")
	flags.AddSettings(set, o.fields(), "metrics-token-file", "metrics-open")
}

// start starts the metrics server. It returns nil if that is disabled.
func (o *metricsOptions) start(ctx context.Context, metrics prometheus.Gatherer, healthy func() error, routes ...metricsserver.Route) (*metricsserver.Server, error) {
	if o.listen == "" {
		return nil, nil
	}
	token, err := o.token()
	if err != nil {
		return nil, err
	}
	return metricsserver.Start(ctx, metricsserver.Config{Addr: o.listen, Metrics: metrics, Healthy: healthy, Routes: routes, Open: o.open, Token: token})
}

// check is start without the server.
func (o *metricsOptions) check() (err error) {
	if o.listen != "" {
		_, err = o.token()
	}
	return err
}

func (o *metricsOptions) token() (string, error) {
	switch {
	case o.tokenFile == "":
		return "", nil
	case o.open:
		return "", errors.New("--metrics-open and --metrics-token-file cannot be combined")
	}
	b, err := textfile.Read(o.tokenFile)
	if err != nil {
		return "", fmt.Errorf("--metrics-token-file: %w", err)
	}
	token := strings.TrimSpace(string(b))
	if len(token) < minMetricsToken || strings.ContainsAny(token, " \r\n\t") {
		return "", fmt.Errorf("--metrics-token-file: %s must contain one token of at least %d characters, without spaces", o.tokenFile, minMetricsToken)
	}
	return token, nil
}

func (o *metricsOptions) fields() config.Fields {
	return config.Fields{"metrics-listen": &o.listen, "metrics-token-file": &o.tokenFile, "metrics-open": &o.open}
}

// ServeMetrics starts a metrics server as --metrics-listen and --metrics-token-file do. It returns nil without an address.
func ServeMetrics(ctx context.Context, listen, tokenFile string, metrics prometheus.Gatherer, healthy func() error) (*metricsserver.Server, error) {
	return (&metricsOptions{listen: listen, tokenFile: tokenFile}).start(ctx, metrics, healthy)
}
