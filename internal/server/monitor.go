package server

import (
	"context"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/health"
	"github.com/redoubtdb/redoubt/internal/health/probe"
	"github.com/redoubtdb/redoubt/internal/server/etcdstate"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

// healthEvery is the pause between two checks of the installation.
const healthEvery = 5 * time.Second

// monitor measures this machine and reports the installation's health, until ctx ends. etcd's leader checks and
// publishes it. Another server does so only if it finds no recent result, as in a minority or under an older leader.
func (s *supervisor) monitor(ctx context.Context) {
	serving := func() bool { return s.status.Load().Serving != 0 }
	var meters sync.WaitGroup
	defer meters.Wait()
	guard := s.relayGuard()
	meters.Go(func() { guard.Run(ctx) })
	meters.Go(func() {
		recovering := func() bool { return s.state().View.Recovering }
		s.meter.prober.Run(ctx, probe.Config{Etcd: s.etcd, Address: s.self.Address, Paused: recovering, Metrics: s.cfg.ProbeMetrics, ClosedPort: guard.ProbeAddr})
	})
	meters.Go(func() { s.meter.watchMachine(ctx, s.dir, s.recentHealth, serving) })
	meters.Go(func() { s.meter.watchChildren(ctx, s.dir) })
	meters.Go(func() { s.meter.watchLifecycle(ctx, s.bucket) })
	meters.Go(func() { s.meter.bucketClock.Follow(ctx, s.witnesses.Bucket) })
	meters.Go(func() { s.meter.watchBucket(ctx, s.readBucket) })
	c := checkup{etcd: s.etcd, peers: s.peers, observerTTL: time.Minute}
	defer c.release()
	var last wire.Health
	for backoff.Sleep(ctx, healthEvery) == nil {
		var h wire.Health
		if s.status.Load().Quorum && (!serving() || s.checked.Load().Follows() || !etcdstate.Leads(ctx, s.local)) {
			h = published(ctx, s.etcd)
		}
		if health.Age(h, time.Now()) < health.MaxAge/2 {
			c.release()
		} else {
			h = s.checkHealth(ctx, &c, last)
		}
		if last = h; ctx.Err() == nil {
			s.cfg.ReportHealth(h)
		}
	}
}

func (s *supervisor) checkHealth(ctx context.Context, c *checkup, last wire.Health) wire.Health {
	facts := c.facts(ctx, s.state(), "")
	facts.Installation.BucketClock = s.meter.bucketClock.Offset()
	if facts.Previous == nil {
		facts.Follow(last)
	}
	h := health.Derive(facts)
	if facts.Fleet != nil && s.status.Load().Quorum {
		ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		defer cancel()
		if err := health.Publish(ctx, s.etcd, h); err != nil {
			s.log.Debug("cannot publish the installation's health", "err", err) // readers report that it is old
		}
	}
	return h
}
