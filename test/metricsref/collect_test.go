package metricsref

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/storeaccess"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// metric is one metric family.
type metric struct {
	kind, help string
	labels     []string
}

// catalog is a prometheus.Registerer that records what collectors describe. Unlike a scrape, that includes the
// families without a series yet, such as counters of failures.
type catalog struct {
	*prometheus.Registry
	metrics map[string]metric
}

// description parses Desc.String, the only view of a Desc that the client library offers.
var description = regexp.MustCompile(`^Desc\{fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*"),.* constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)

func (c catalog) Register(collector prometheus.Collector) error {
	kind := ""
	switch collector.(type) {
	case *prometheus.GaugeVec:
		kind = "gauge"
	case *prometheus.HistogramVec:
		kind = "histogram"
	}
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		collector.Describe(descs)
	}()
	var err error
	for d := range descs {
		m := description.FindStringSubmatch(d.String())
		if m == nil {
			err = fmt.Errorf("cannot parse %s", d)
			continue
		}
		help, _ := strconv.Unquote(m[2]) // the pattern matched a quoted string
		c.metrics[m[1]] = metric{kind: kind, help: help, labels: append(labelNames(m[3]), strings.FieldsFunc(m[4], func(r rune) bool { return r == ',' })...)}
	}
	return errors.Join(err, c.Registry.Register(collector))
}

func (c catalog) MustRegister(collectors ...prometheus.Collector) {
	for _, collector := range collectors {
		if err := c.Register(collector); err != nil {
			panic(err)
		}
	}
}

// Unregister keeps the collector, so that it can be gathered after its component has stopped.
func (catalog) Unregister(prometheus.Collector) bool { return true }

// labelNames returns the names in a list of name="value" pairs.
func labelNames(pairs string) (names []string) {
	for _, m := range regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`).FindAllStringSubmatch(pairs, -1) {
		names = append(names, m[1])
	}
	return names
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// collect returns every metric of Redoubt by name.
func collect(t *testing.T) map[string]metric {
	etcd, s3 := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t)
	c := catalog{prometheus.NewRegistry(), map[string]metric{}}
	registerNode(t, c, etcd, s3)
	registerSidecar(t, c)
	registerAgent(t, c, etcd)
	registerControlPlane(t, c)
	registerMirror(t, c, etcd)
	probes := probe.NewMetrics()
	probes.Record("shop", probe.Cluster{Endpoint: probe.Result{Verdict: insight.Verdict{Outcome: insight.Accepted}}})
	c.MustRegister(new(health.Metrics), probes)
	families, err := c.Gather()
	must(t, err)
	for _, f := range families {
		m := c.metrics[f.GetName()]
		m.kind = strings.ToLower(f.GetType().String())
		c.metrics[f.GetName()] = m
	}
	// A real process adds what the command line registers, and families that have series only once a node runs.
	for name, served := range scrapeNode(t, etcd, s3) {
		if described, ok := c.metrics[name]; ok {
			served.labels = described.labels
		}
		c.metrics[name] = served
	}
	for name, m := range c.metrics {
		if m.kind == "" && strings.HasSuffix(name, "_total") {
			m.kind = "counter"
			c.metrics[name] = m
		}
	}
	return c.metrics
}

func registerNode(t *testing.T, r prometheus.Registerer, etcd *stores.Etcd, s3 *stores.S3) {
	store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
		URL: s3.URL("metrics"), Cluster: "described", Endpoint: s3.Endpoint, PathStyle: true,
		AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, Metrics: node.NewStoreMetrics(r),
	})
	must(t, err)
	cfg := node.Config{Cluster: "described", NodeID: "n1", Etcd: etcd.Client(t), Store: store, Metrics: r}
	files := testenv.NewTLS(t)
	cfg.TLS.Listen, cfg.TLS.Files.AuthClients = "127.0.0.1:0", "no"
	cfg.TLS.Files.CertFile, cfg.TLS.Files.KeyFile = files.CertFile, files.KeyFile
	n, err := node.New(cfg)
	must(t, err)
	t.Cleanup(func() { must(t, n.Close()) })
}

// registerSidecar adds the metrics that a sidecar does not share with a node.
func registerSidecar(t *testing.T, c catalog) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	own := prometheus.NewRegistry()
	s, err := endpoint.OpenSidecar(endpoint.SidecarConfig{
		Listen: "127.0.0.1:0", Nodes: []string{silent.Addr().String()}, NodeTLS: &tlsfiles.Client{}, Metrics: own,
		Login: &endpoint.SidecarLogin{User: "app", Token: func() (string, error) { return "", nil }},
	})
	must(t, err)
	defer s.Close()
	families, err := own.Gather()
	must(t, err)
	for _, f := range families {
		if _, shared := c.metrics[f.GetName()]; !shared {
			c.metrics[f.GetName()] = metric{kind: strings.ToLower(f.GetType().String()), help: f.GetHelp()}
		}
	}
}

// registerMirror stores a status, because a family without a series has no type.
func registerMirror(t *testing.T, r prometheus.Registerer, etcd *stores.Etcd) {
	cli := etcd.Client(t)
	_, err := cli.Put(t.Context(), "/redoubt/mirrored/mirrors/one", "{}")
	must(t, err)
	r.MustRegister(mirror.Collector(cli, func() []string { return []string{"mirrored"} }))
}

func registerAgent(t *testing.T, r prometheus.Registerer, etcd *stores.Etcd) {
	a, err := agent.Open(agent.Config{
		HostID: "h1", Dir: t.TempDir(), Engines: agent.Engines{OwnVersion: "1.0.0"}, Etcd: etcd.Client(t), NoGroups: true, Metrics: r,
	})
	must(t, err)
	t.Cleanup(func() { must(t, a.Close()) })
}

// registerControlPlane runs a reconciler until its first read, because it registers its metrics only while it runs.
func registerControlPlane(t *testing.T, r prometheus.Registerer) {
	if err := reconcile.New(reconcile.Config{Store: stoppedStore{}, Fleet: stoppedFleet{}, Metrics: r}).Run(t.Context()); !errors.Is(err, errStopped) {
		t.Fatalf("the reconciler returned %v", err)
	}
	r.MustRegister(controlstate.NewKeeper(nil).Collectors()...)
	r.MustRegister(etcdhash.ControlGauge())
	r.MustRegister(token.NewMetrics().Collectors()...)
	storeaccess.NewKeeper(storeaccess.Point{}, nil, aws.Config{}, slog.New(slog.DiscardHandler), r)
}

var errStopped = errors.New("stopped")

type (
	stoppedStore struct{ reconcile.Store }
	stoppedFleet struct{ reconcile.Fleet }
)

func (stoppedStore) Watch(context.Context, func(string)) error  { return errStopped }
func (stoppedStore) Clusters(context.Context) ([]string, error) { return nil, errStopped }
func (stoppedFleet) Watch(context.Context, func()) error        { return errStopped }

// scrapeNode starts `redoubt node` and returns the families that it serves once it is the primary.
func scrapeNode(t *testing.T, etcd *stores.Etcd, s3 *stores.S3) map[string]metric {
	addr := testenv.FreeAddr(t)
	target := cluster.NewTarget(t, testenv.Redoubt(t), "scraped", etcd.Endpoints(), s3, cluster.Bare)
	target.NewNode(t, cluster.NodeOptions{Flags: []string{"--metrics-listen", addr, "--store-ca", testenv.NewTLS(t).CAFile}}).Start()
	var body []byte
	primary := regexp.MustCompile(`(?m)^redoubt_role\{.*\} 1$`)
	testenv.Eventually(t, testenv.Patience, "the node is the primary", func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, err = io.ReadAll(resp.Body); err == nil && !primary.Match(body) {
			err = errors.New("redoubt_role is not 1")
		}
		return err
	})
	served := map[string]metric{}
	family := regexp.MustCompile(`(?m)^# HELP (redoubt_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)$`)
	for _, m := range family.FindAllStringSubmatch(string(body), -1) {
		served[m[1]] = metric{kind: m[3], help: m[2], labels: labelNames(m[4])}
	}
	return served
}
