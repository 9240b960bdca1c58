package daemon

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// Metrics are the flags for /metrics and /healthz.
type Metrics struct {
	Listen    string
	TokenFile string
	Public    bool
}

// minMetricsToken is how long a token must be, in bytes.
const minMetricsToken = 16

// AddFlags adds the flags. listen is the help text of --metrics-listen.
func (o *Metrics) AddFlags(set *pflag.FlagSet, listen string) {
	set.StringVar(&o.Listen, "metrics-listen", "", listen+" (default: none)")
	flags.AddSettings(set, o.Fields(), "metrics-token-file", "metrics-open")
}

// Start starts the metrics server. It returns nil if that is disabled.
func (o *Metrics) Start(ctx context.Context, metrics prometheus.Gatherer, healthy func() error, routes ...metricsserver.Route) (*metricsserver.Server, error) {
	if o.Listen == "" {
		return nil, nil
	}
	token, err := o.token()
	if err != nil {
		return nil, err
	}
	return metricsserver.Start(ctx, metricsserver.Config{Addr: o.Listen, Metrics: metrics, Healthy: healthy, Routes: routes, Open: o.Public, Token: token})
}

// Check is Start without the server.
func (o *Metrics) Check() (err error) {
	if o.Listen != "" {
		_, err = o.token()
	}
	return err
}

func (o *Metrics) token() (string, error) {
	switch {
	case o.TokenFile == "":
		return "", nil
	case o.Public:
		return "", errors.New("--metrics-open and --metrics-token-file cannot be combined")
	}
	b, err := textfile.Read(o.TokenFile)
	if err != nil {
		return "", fmt.Errorf("--metrics-token-file: %w", err)
	}
	token := strings.TrimSpace(string(b))
	if len(token) < minMetricsToken || strings.ContainsAny(token, " \r\n\t") {
		return "", fmt.Errorf("--metrics-token-file: %s must contain one token of at least %d characters, without spaces", o.TokenFile, minMetricsToken)
	}
	return token, nil
}

// Fields returns the variables of the settings, by name.
func (o *Metrics) Fields() config.Fields {
	return config.Fields{"metrics-listen": &o.Listen, "metrics-token-file": &o.TokenFile, "metrics-open": &o.Public}
}

// ServeMetrics starts a metrics server as --metrics-listen and --metrics-token-file do. It returns nil without an address.
func ServeMetrics(ctx context.Context, listen, tokenFile string, metrics prometheus.Gatherer, healthy func() error) (*metricsserver.Server, error) {
	return (&Metrics{Listen: listen, TokenFile: tokenFile}).Start(ctx, metrics, healthy)
}
