package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/redoubtdb/redoubt/region/mirror"
)

// scrapeWithin is how long a child may take to return its metrics.
const scrapeWithin = 2 * time.Second

// gather returns the metrics of this process and of the children that are up.
func (d *Dev) gather() ([]*dto.MetricFamily, error) {
	mirrors := prometheus.NewRegistry() // d.registry has the control plane's collector of the same metrics
	mirrors.MustRegister(mirror.Collector(d.etcd.client, func() []string { return []string{Cluster} }))
	all := prometheus.Gatherers{d.registry, mirrors}
	for _, m := range d.members() {
		all = append(all, m.node)
	}
	return all.Gather()
}

// Gather returns no metrics while the child is down.
func (p *process) Gather() ([]*dto.MetricFamily, error) {
	families, err := scrape(p.spec.Metrics)
	if err != nil {
		p.d.cfg.Logger.Debug("a node returned no metrics", "node", p.id, "err", err)
	}
	return families, nil
}

func scrape(socket string) (families []*dto.MetricFamily, err error) {
	client := http.Client{Timeout: scrapeWithin, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}}
	req, err := http.NewRequest(http.MethodGet, "http://localhost/metrics", nil)
	if err != nil {
		return nil, err
	}
	format := expfmt.NewFormat(expfmt.TypeProtoDelim)
	req.Header.Set("Accept", string(format))
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %s", resp.Status)
	}
	for in := expfmt.NewDecoder(resp.Body, format); ; {
		family := new(dto.MetricFamily)
		if err := in.Decode(family); errors.Is(err, io.EOF) {
			return families, nil
		} else if err != nil {
			return nil, err
		}
		families = append(families, family)
	}
}
