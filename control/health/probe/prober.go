package probe

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/observer"
)

const (
	// registrationTTL is long, because each cluster has a lease of its own to renew.
	registrationTTL = time.Minute
	// unregisterWithin is how long a server that stops waits for etcd.
	unregisterWithin = time.Second
)

// Config is what a Prober needs.
type Config struct {
	Etcd    *clientv3.Client
	Address string      // of this machine
	Paused  func() bool // true during a recovery, when no cluster is meant to serve
	Metrics *Metrics
	// ClosedPort returns where the relay answers probes while it keeps a cluster's port closed, and otherwise "".
	ClosedPort func(cluster string) string
}

// Prober probes all clusters from one machine. The zero value is ready, and is safe for concurrent use.
type Prober struct {
	mu       sync.Mutex
	started  time.Time
	clusters map[string]*watched
}

// Run probes until ctx ends.
func (p *Prober) Run(ctx context.Context, cfg Config) {
	p.mu.Lock()
	p.started, p.clusters = time.Now(), map[string]*watched{}
	p.mu.Unlock()
	var running sync.WaitGroup
	defer running.Wait()
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, retryAfter) {
		// The relay logs endpoints that cannot be read, and health reports the missing results.
		_ = fleet.Open(cfg.Etcd, fleet.Options{}).WatchEndpoints(ctx, func(all []fleet.Endpoint) { p.follow(ctx, cfg, all, &running) })
	}
}

// follow starts and stops the clusters' goroutines.
func (p *Prober) follow(ctx context.Context, cfg Config, all []fleet.Endpoint, running *sync.WaitGroup) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, w := range p.clusters {
		if !slices.ContainsFunc(all, func(e fleet.Endpoint) bool { return e.Cluster == name }) {
			w.stop()
			delete(p.clusters, name)
		}
	}
	for _, e := range all {
		if w := p.clusters[e.Cluster]; w != nil {
			w.endpoint.Store(&e)
			continue
		}
		o := observer.New(etcdfence.Open(cfg.Etcd, e.Cluster, 0, etcdfence.Options{NodeTTL: registrationTTL}))
		ctx, stop := context.WithCancel(ctx)
		w := &watched{address: cfg.Address, closed: cfg.ClosedPort, metrics: cfg.Metrics, probe: o.Probe, stop: stop, read: func(ctx context.Context) (targets, error) {
			if cfg.Paused() {
				return targets{}, nil
			}
			return readTargets(ctx, cfg.Etcd, e.Cluster)
		}}
		w.endpoint.Store(&e)
		p.clusters[e.Cluster] = w
		running.Go(func() {
			w.run(ctx)
			Unregister(o)
		})
	}
}

// Unregister closes an observer, but does not wait for an unavailable etcd.
// The attempt then ends with the lease, which removes the key too.
func Unregister(o *observer.Observer) {
	closed := make(chan error, 1)
	go func() { closed <- o.Close() }()
	select {
	case <-closed:
	case <-time.After(unregisterWithin):
	}
}

// Report returns the latest results.
func (p *Prober) Report() *Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	report, now := &Report{Clusters: map[string]Cluster{}}, time.Now()
	if !p.started.IsZero() {
		report.Running = now.Sub(p.started)
	}
	for name, w := range p.clusters {
		c := w.results()
		c.Endpoint, c.Primaries = c.Endpoint.aged(now), maps.Clone(c.Primaries)
		for shard, r := range c.Primaries {
			c.Primaries[shard] = r.aged(now)
		}
		report.Clusters[name] = c
	}
	return report
}
