package mirror

import (
	"cmp"
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// scrapeTimeout bounds a scrape's reads of etcd.
const scrapeTimeout = 3 * time.Second

var (
	lagDesc = prometheus.NewDesc("redoubt_mirror_lag_seconds",
		"Span of acknowledged writes that the mirror may lack. It keeps growing while the mirror is stopped.", []string{"cluster", "destination"}, nil)
	failingDesc = prometheus.NewDesc("redoubt_mirror_failing",
		"1 while the mirror reports an error, or has stopped reporting.", []string{"cluster", "destination"}, nil)
	damagedDesc = prometheus.NewDesc("redoubt_mirror_scrub_damaged",
		"Damaged, missing or unreadable objects and runs of entries in the mirror that are not repaired.", []string{"cluster", "destination"}, nil)
	bytesDesc = prometheus.NewDesc("redoubt_mirror_transferred_bytes_total",
		"Bytes of objects that the mirror has sent to its destination, or received from it for scrubs and clean-ups.", []string{"cluster", "destination", "direction"}, nil)
	unfitDesc = prometheus.NewDesc("redoubt_standby_unfit",
		"1 while the cluster's standby cannot take over (severity unfit), or could not be checked (unknown).", []string{"cluster", "severity"}, nil)
	overdueDesc = prometheus.NewDesc("redoubt_mirror_scrub_overdue",
		"1 if no scrub of the mirror has finished for two intervals and an hour.", []string{"cluster", "destination"}, nil)
)

type collector struct {
	etcd     clientv3.KV
	clusters func() []string
}

// Collector exports the Statuses of some clusters. It reads etcd, so it need not run in the copier's process.
func Collector(etcd clientv3.KV, clusters func() []string) prometheus.Collector {
	return &collector{etcd, clusters}
}

func (*collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- lagDesc
	ch <- failingDesc
	ch <- damagedDesc
	ch <- overdueDesc
	ch <- bytesDesc
	ch <- unfitDesc
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	for _, cluster := range c.clusters() {
		all, _ := Statuses(ctx, c.etcd, cluster) // a missing series has its own alert
		if len(all) > 0 {
			c.collectFitness(ctx, ch, cluster)
		}
		seen, now := map[string]bool{}, time.Now()
		for _, s := range all {
			if seen[s.Destination] {
				continue
			}
			failing := 0.0
			if seen[s.Destination] = true; s.Error != "" || s.Silent(now) {
				failing = 1
			}
			ch <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, s.Lag(now).Seconds(), cluster, s.Destination)
			ch <- prometheus.MustNewConstMetric(failingDesc, prometheus.GaugeValue, failing, cluster, s.Destination)
			scrubbed, overdue := cmp.Or(s.Scrub, &ScrubStatus{}), 0.0
			if scrubbed.Overdue(now) {
				overdue = 1
			}
			ch <- prometheus.MustNewConstMetric(damagedDesc, prometheus.GaugeValue, float64(len(scrubbed.Damage)), cluster, s.Destination)
			ch <- prometheus.MustNewConstMetric(overdueDesc, prometheus.GaugeValue, overdue, cluster, s.Destination)
			ch <- prometheus.MustNewConstMetric(bytesDesc, prometheus.CounterValue, float64(s.Sent), cluster, s.Destination, "sent")
			ch <- prometheus.MustNewConstMetric(bytesDesc, prometheus.CounterValue, float64(s.Received), cluster, s.Destination, "received")
		}
	}
}

func (c *collector) collectFitness(ctx context.Context, ch chan<- prometheus.Metric, cluster string) {
	found, err := pairstore.Findings(ctx, c.etcd, cluster)
	if err != nil {
		return
	}
	for _, severity := range []fitness.Severity{fitness.Unfit, fitness.Unknown} {
		value := 0.0
		if found.Summary(severity) != "" {
			value = 1
		}
		ch <- prometheus.MustNewConstMetric(unfitDesc, prometheus.GaugeValue, value, cluster, string(severity))
	}
}
