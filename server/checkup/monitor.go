package checkup

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/clockvote"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// healthEvery is the pause between two checks of the installation.
const healthEvery = 5 * time.Second

// Monitor keeps a server informed of the installation's health.
type Monitor struct {
	Etcd        *clientv3.Client
	Local       member.Local
	Peers       peer.Client
	BucketClock *clockvote.BucketClock
	State       func() home.State
	Status      func() *roster.Status
	Checked     func() *etcdstate.LastCheck
	Report      func(wire.Health)
	Events      *store.Events
	Log         *slog.Logger

	latest atomic.Pointer[wire.Health] // the last that was reported

	// Only Run uses these.
	outage     outage
	unrecorded eventQueue
}

// Run reports the installation's health, until ctx ends. etcd's leader checks and publishes it. Another server does
// so only if it finds no recent result, as in a minority or under an older leader.
func (m *Monitor) Run(ctx context.Context) {
	serving := func() bool { return m.Status().Serving != 0 }
	c := Checkup{Etcd: m.Etcd, Peers: m.Peers, observerTTL: time.Minute}
	defer c.Release()
	var last wire.Health
	for backoff.Sleep(ctx, healthEvery) == nil {
		// One check asks every machine and node, so the servers share the leader's.
		var h wire.Health
		if m.Status().Quorum && (!serving() || m.Checked().Follows() || !etcdstate.Leads(ctx, m.Local)) {
			h = published(ctx, m.Etcd)
		}
		if health.Age(h, time.Now()) < health.MaxAge/2 {
			c.Release()
		} else {
			h = m.checkHealth(ctx, &c, last)
		}
		last = h

		if ctx.Err() == nil {
			m.latest.Store(&h)
			m.Report(h)
			m.recordEvents(ctx, h)
		}
	}
}

// Latest returns the last result that was reported, or nil. The caller must not change it.
func (m *Monitor) Latest() *wire.Health { return m.latest.Load() }

func (m *Monitor) recordEvents(ctx context.Context, h wire.Health) {
	m.unrecorded.add(m.Events, m.outage.observe(m.State().Self.Name, h))
	// Until a recovery has finished, only it writes the control plane's keys.
	if !m.Status().Quorum || m.State().View.Recovering {
		return
	}
	if err := m.unrecorded.flush(ctx); err != nil {
		m.Log.Debug("cannot record an event yet", "err", err)
	}
}

func (m *Monitor) checkHealth(ctx context.Context, c *Checkup, last wire.Health) wire.Health {
	facts := c.Facts(ctx, m.State(), "")
	facts.Installation.BucketClock = m.BucketClock.Offset()
	if facts.Previous == nil {
		facts.Follow(last)
	}
	h := health.Derive(facts)
	// A result without the clusters must not replace a complete one.
	if facts.Fleet != nil && m.Status().Quorum {
		ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		defer cancel()
		before, err := health.Replace(ctx, m.Etcd, h)
		if err != nil {
			m.Log.Debug("cannot publish the installation's health", "err", err) // readers report that it is old
			return h
		}
		// Each result is replaced once, so a change is recorded once, whichever server publishes.
		m.unrecorded.add(m.Events, machineEvents(before, h))
	}
	return h
}
