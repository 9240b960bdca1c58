// Package relay serves the clusters' endpoints on one host, as the control plane has defined them
// (fleet.Endpoint). It implements `redoubt relay`, and is part of `redoubt dev`.
package relay

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/endpoint"
)

// unreadRetry is how often it is tried to read endpoints that could not be read.
const unreadRetry = 2 * time.Second

// Relay holds the endpoints of one host. Open makes it, Run is its life, Close gives the ports up.
type Relay struct {
	// Keys unwrap the private keys of endpoints; to be set before Run.
	Keys *keywrap.Keys

	held     map[string]endpoint.Cluster // by name
	fleet    *fleet.Fleet
	holder   *endpoint.Holder
	log      *slog.Logger
	informed atomic.Bool
}

// Open makes a relay that holds nothing yet.
func Open(cfg endpoint.Config) (*Relay, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	h, err := endpoint.Open(cfg)
	if err != nil {
		return nil, err
	}
	return &Relay{fleet: fleet.Open(cfg.Etcd, fleet.Options{Logger: cfg.Logger}), holder: h, log: cfg.Logger}, nil
}

// Run holds what is written until ctx ends. What cannot be read leaves everything as it is.
func (r *Relay) Run(ctx context.Context) {
	opener := keywrap.NewOpener(r.Keys, r.log)
	var opening sync.WaitGroup
	defer opening.Wait()
	opening.Go(func() { opener.Run(ctx) })
	for {
		err := r.fleet.WatchEndpoints(ctx, func(all []fleet.Endpoint) {
			opener.Use(func(lookup keywrap.Lookup) { r.hold(all, lookup) })
		})
		if ctx.Err() != nil {
			return
		}
		r.log.Error("cannot read endpoints; leaving them unchanged", "err", err)
		if backoff.Sleep(ctx, unreadRetry) != nil {
			return
		}
	}
}

// hold holds endpoints. One whose key is not at hand stays as it was, or waits.
func (r *Relay) hold(all []fleet.Endpoint, lookup keywrap.Lookup) {
	held := map[string]endpoint.Cluster{}
	for _, e := range all {
		var err error
		if e.TLS, err = lookup(e.Cluster, e.TLS); err == nil {
			held[e.Cluster] = cluster(e)
		} else if was, ok := r.held[e.Cluster]; ok && was.TLS != nil {
			held[e.Cluster] = was
		}
	}
	r.held = held
	r.holder.Hold(slices.Collect(maps.Values(held)))
	r.informed.Store(true)
}

func cluster(e fleet.Endpoint) endpoint.Cluster {
	c := endpoint.Cluster{Name: e.Cluster, PrimaryPort: e.PrimaryPort, ReaderPort: e.ReaderPort, SentinelPort: e.SentinelPort, ClusterPort: e.ClusterPort}
	if e.TLS != nil {
		c.TLS = &endpoint.TLS{Certificate: e.TLS.Certificate, Key: e.TLS.Key, TLS13: strings.HasSuffix(e.TLS.MinVersion, "1.3")}
	}
	return c
}

// Healthy is nil when it is known which endpoints there are.
func (r *Relay) Healthy() error {
	if !r.informed.Load() {
		return errors.New("the list of clusters has not been read yet")
	}
	return nil
}

// Withdraw is endpoint.Holder.Withdraw.
func (r *Relay) Withdraw(clusters []string, period time.Duration) map[string]string {
	return r.holder.Withdraw(clusters, period)
}

// Close ends all conversations. It is idempotent.
func (r *Relay) Close() error { return r.holder.Close() }
