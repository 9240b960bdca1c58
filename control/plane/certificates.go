package plane

import (
	"context"
	"crypto/x509"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
)

// publishCertificateMetrics serves the expiry of each cluster's endpoint certificate, and of the CA that signed it,
// until ctx ends. Only the leader does, so an alert fires once.
func (p *Plane) publishCertificateMetrics(ctx context.Context) {
	var current atomic.Pointer[clusterCertificates]
	current.Store(&clusterCertificates{})
	metrics := certexpiry.Collector(
		certexpiry.Source{Kind: "cluster-endpoint", Read: func() map[string]*x509.Certificate { return current.Load().endpoints }},
		certexpiry.Source{Kind: "cluster-ca", Read: func() map[string]*x509.Certificate { return current.Load().cas }},
	)
	p.cfg.Metrics.MustRegister(metrics)
	defer p.cfg.Metrics.Unregister(metrics)
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, choreEvery) {
		// The relays log endpoints that cannot be read.
		_ = p.fleet.WatchEndpoints(ctx, func(all []fleet.Endpoint) { current.Store(certificatesOf(all)) })
	}
}

// clusterCertificates are keyed by cluster.
type clusterCertificates struct{ endpoints, cas map[string]*x509.Certificate }

func certificatesOf(endpoints []fleet.Endpoint) *clusterCertificates {
	c := &clusterCertificates{map[string]*x509.Certificate{}, map[string]*x509.Certificate{}}
	for _, e := range endpoints {
		if e.TLS == nil {
			continue
		}
		leaf := certexpiry.Earliest([]byte(e.TLS.Certificate))
		c.endpoints[e.Cluster] = leaf
		bundle, _ := pki.ParseCertificates([]byte(e.TLS.CA)) // an invalid one has no series
		for _, ca := range bundle {
			if leaf != nil && leaf.CheckSignatureFrom(ca) == nil {
				c.cas[e.Cluster] = ca
			}
		}
	}
	return c
}
