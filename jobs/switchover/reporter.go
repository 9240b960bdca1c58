package switchover

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
)

const (
	// reportPoll is how often a daemon looks for a change in its region's report. Progress alone waits for reportEvery.
	reportPoll  = time.Second
	reportEvery = 30 * time.Second
	// examineEvery is how often a standby examines its bucket, and fetchEvery how often the other region's report is read.
	examineEvery = time.Minute
	fetchEvery   = 15 * time.Second
	// recheckEvery replaces both while the standby is not known to be fit, so that a remedy takes effect soon.
	recheckEvery = 3 * time.Second
)

// reporter publishes the region's report. It is for one goroutine.
type reporter struct {
	*Region
	published *fitness.Report
	examined  *fitness.Report // the last one that examineBucket has completed
	settings  *fitness.Report // of examined, as etcd had them
}

func (p *reporter) step(ctx context.Context) error {
	c := p.cfg.Cluster
	own, _, err := pairstore.Published(ctx, c.Etcd, c.Name)
	if err != nil || !own.HasStandby() {
		return err
	}
	report, err := readReport(ctx, p.cfg, own)
	if err != nil {
		return err
	}
	var unexamined error
	if own.Role() == pairing.RoleStandby {
		unexamined = p.examine(ctx, report)
	}
	if was := p.published; was == nil || time.Since(was.Time) >= reportEvery || !reflect.DeepEqual(withoutProgress(was), withoutProgress(report)) {
		if err = p.publishReport(ctx, own, report); err == nil {
			p.published = report
		}
	}
	return errors.Join(unexamined, err)
}

// examine is examineBucket, but repeats a recent result while nothing has changed in etcd.
func (p *reporter) examine(ctx context.Context, report *fitness.Report) error {
	settings, every := withoutProgress(report), examineEvery
	if p.examined != nil && slices.ContainsFunc(p.examined.Shards, func(s fitness.Shard) bool { return s.Bucket.Missing > 0 || s.Bucket.Damage != "" }) {
		every = recheckEvery
	}
	if reflect.DeepEqual(settings, p.settings) && time.Since(p.examined.Time) < every {
		for i, was := range p.examined.Shards {
			s := &report.Shards[i]
			s.Bucket, s.Key, s.KeyError = was.Bucket, was.Key, cmp.Or(s.KeyError, was.KeyError)
		}
		return nil
	}
	err := examineBucket(ctx, p.cfg.Cluster, report)
	if err == nil {
		p.examined, p.settings = report, settings
	}
	return err
}

// withoutProgress returns a copy without the values that every write changes.
func withoutProgress(r *fitness.Report) *fitness.Report {
	c := *r
	c.Time, c.Shards = time.Time{}, slices.Clone(r.Shards)
	for i := range c.Shards {
		s := &c.Shards[i]
		s.Sealed, s.Nodes = 0, slices.Clone(s.Nodes)
		for j := range s.Nodes {
			s.Nodes[j].Applied, s.Nodes[j].UsedMemory = 0, 0
		}
	}
	return &c
}

func (r *Region) publishReport(ctx context.Context, own *pairing.Record, report *fitness.Report) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	c := r.cfg.Cluster
	return errors.Join(pairstore.PublishReport(ctx, c.Etcd, c.Name, own, report), r.own.PutReport(ctx, report))
}

// fetcher copies the other region's report to etcd, where it outlives that region. It is for one goroutine.
type fetcher struct {
	*Region
	record  uint64 // this region's, at the last read
	fetched time.Time
	poller  rolling.Poller
}

func (f *fetcher) step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	c := f.cfg.Cluster
	own, _, err := pairstore.Published(ctx, c.Etcd, c.Name)
	if err != nil || !own.HasStandby() {
		return err
	}
	found, err := pairstore.Findings(ctx, c.Etcd, c.Name)
	fit := found.Blocking(fitness.Switchover|fitness.MoveClients|fitness.RotateKey)+found.Summary(fitness.Unknown) == ""
	if err != nil || fit && own.Number == f.record && time.Since(f.fetched) < fetchEvery {
		return err
	}
	if !fit || own.Number != f.record {
		f.poller = rolling.Poller{} // it lists the keys at once
	}
	f.poller.Repeats = int(reportEvery / fetchEvery) // after a move, the copy still stays well within fitness.MaxAge
	f.record, f.fetched = own.Number, time.Now()
	report, err := f.other.PollReport(ctx, own.Peer, &f.poller)
	if report == nil && err == nil && own.Role() == pairing.RoleStandby {
		report, err = f.lastReportWithFate(ctx, own)
	}
	if report == nil {
		return err
	}
	return pairstore.PublishReport(ctx, c.Etcd, c.Name, own, report)
}
