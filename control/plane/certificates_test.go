package plane

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestCertificateMetrics(t *testing.T) {
	now, registry := time.Now(), prometheus.NewRegistry()
	p, openErr := Open(t.Context(), Config{Etcd: stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), Metrics: registry})
	signer, signerErr := pki.NewAuthority("signer", now)
	next, nextErr := pki.NewAuthority("next", now.Add(time.Hour))
	if err := errors.Join(openErr, signerErr, nextErr); err != nil {
		t.Fatal(err)
	}
	leaf, err := signer.Issue(pki.Request{Name: "shop", DNSNames: []string{"shop"}, Server: true}, now)
	if err != nil {
		t.Fatal(err)
	}
	var chores sync.WaitGroup
	t.Cleanup(chores.Wait)
	chores.Go(func() { p.chores(t.Context()) })

	expect := func(tls *fleet.TLS, want map[string]int64) {
		testenv.Eventually(t, testenv.Patience, "the metrics", func(ctx context.Context) error {
			if err := p.fleet.SetEndpoint(ctx, nil, "shop", &fleet.Endpoint{TLS: tls}); err != nil {
				return err
			}
			families, err := registry.Gather()
			got := map[string]int64{}
			for _, f := range families {
				for _, m := range f.Metric {
					if f.GetName() == "redoubt_certificate_not_after_seconds" {
						got[m.Label[0].GetValue()+" "+m.Label[1].GetValue()] = int64(m.Gauge.GetValue())
					}
				}
			}
			if !maps.Equal(got, want) {
				return fmt.Errorf("got %v, want %v", got, want)
			}
			return err
		})
	}
	expect(&fleet.TLS{Certificate: string(leaf.CertPEM), CA: string(signer.CertPEM()) + string(next.CertPEM())},
		map[string]int64{"cluster-endpoint shop": now.Add(pki.Life).Unix(), "cluster-ca shop": now.Add(pki.AuthorityLife).Unix()})
	expect(nil, nil)
}
