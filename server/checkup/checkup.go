package checkup

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Checkup gathers the facts of an installation's health. It needs neither etcd nor the API, and is not safe for
// concurrent use.
type Checkup struct {
	Etcd  *clientv3.Client
	Peers peer.Client
	// FreshLogs has the primaries check their logs in the bucket now. Without it, their last periodic checks count.
	FreshLogs bool

	observers   map[string]*observer.Observer // by cluster; kept between checks
	observerTTL time.Duration                 // of their registrations; 0: the default
}

// Facts covers all machines, and all clusters unless only names one.
func (c *Checkup) Facts(ctx context.Context, state home.State, only string) health.Facts {
	s, quorum := c.survey(ctx, state.View)
	f := health.Facts{Installation: DescribeMachines(ctx, c.Etcd, c.Peers, state.Self, s, quorum), Now: time.Now()}
	used := map[string]*observer.Observer{}
	if quorum && !s.Recovering {
		if last := published(ctx, c.Etcd); health.Current(last, f.Now) {
			f.Follow(last)
		}
		f.Fleet = health.Gather(ctx, c.Etcd, only, func(name string) *observer.Observer {
			if used[name] = c.observers[name]; used[name] == nil {
				used[name] = observer.New(etcdfence.Open(c.Etcd, name, 0, etcdfence.Options{NodeTTL: c.observerTTL}))
			}
			delete(c.observers, name)
			return used[name]
		})
		if c.FreshLogs {
			f.RefreshLogChecks(ctx, used)
		} else {
			f.RequestLogChecks(ctx, used)
		}
	}
	c.Release()
	c.observers = used
	return f
}

// Release closes the observers.
func (c *Checkup) Release() {
	var all sync.WaitGroup
	for _, o := range c.observers {
		all.Go(func() { probe.Unregister(o) })
	}
	all.Wait()
	c.observers = nil
}

// survey asks a second time before it reports that etcd or a machine is silent. One failure may be an election,
// unless the servers confirm it.
func (c *Checkup) survey(ctx context.Context, saved roster.View) (s roster.Survey, quorum bool) {
	s = roster.Survey{View: saved, Statuses: map[string]roster.Status{}}
	for range 2 {
		if !quorum {
			if v, err := etcdstate.ReadView(ctx, c.Etcd); err == nil && v.Generation >= saved.Generation {
				s.View, quorum = v, true
			}
		}
		more, _ := c.Peers.Survey(ctx, roster.View{Machines: slices.DeleteFunc(slices.Clone(s.Machines), s.Up)})
		maps.Copy(s.Statuses, more.Statuses)
		if !quorum && confirmsNoQuorum(s) {
			break
		}
	}
	return s, quorum
}

// confirmsNoQuorum reports whether servers have answered, and none of them reaches a quorum either.
func confirmsNoQuorum(s roster.Survey) bool {
	for _, status := range s.Statuses {
		if status.Quorum {
			return false
		}
	}
	return len(s.Statuses) > 0
}

// DescribeMachines adds the vitals of the machines that have answered a survey.
func DescribeMachines(ctx context.Context, etcd clientv3.KV, peers peer.Client, self roster.Machine, s roster.Survey, quorum bool) *health.Installation {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	in := &health.Installation{
		SeenFrom: self.Name, Quorum: quorum, DataLost: !quorum && etcdstate.LossOf(s).Certain, Recovering: s.Recovering,
		Machines: make([]health.Machine, len(s.Machines)),
	}
	var all sync.WaitGroup
	var transitions map[string]roster.Transition
	if quorum {
		all.Go(func() { transitions = etcdstate.ReadTransitions(ctx, etcd) })
	}
	for i, m := range s.Machines {
		status := s.Statuses[m.ID]
		if status.Settings != nil && in.Pending == "" {
			in.Pending = status.Settings.Pending
		}
		in.Machines[i] = health.Machine{
			MachineHealth: wire.MachineHealth{
				Name: m.Name, Address: m.Address, AZ: m.AZ, Role: string(s.Role(m)), Status: s.Phase(m), Version: status.Version, Certificates: status.Certificates,
			},
			Up: s.Up(m), Voter: s.Role(m) == roster.Voter, Serving: s.Healthy(m), Problem: status.Problem,
		}
		all.Go(func() { in.Machines[i].Vitals, in.Machines[i].Clock = measureMachine(ctx, peers, m, s.Up(m)) })
	}
	all.Wait()
	for i, m := range s.Machines {
		in.Machines[i].Restarting, in.Machines[i].Joining = transitions[m.ID] == roster.Restarting, transitions[m.ID] == roster.Joining
	}
	return in
}

// measureMachine returns nil for what it cannot learn. It also reads the clock of a machine that seems to be down,
// because that clock may be the reason.
func measureMachine(ctx context.Context, peers peer.Client, m roster.Machine, up bool) (v *health.Vitals, _ *wallclock.Offset) {
	if asked := time.Now(); up {
		if v, _ = peer.Vitals.Call(ctx, peers, m, peer.None{}); v != nil && !v.Time.IsZero() {
			now := time.Now()
			return v, new(wallclock.OffsetOf(v.Time, 0, asked, now, now))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout/2)
	defer cancel()
	if offset, err := peers.Clock(ctx, m); err == nil {
		return v, &offset
	}
	return v, nil
}

// published returns the zero value if etcd has no result, or does not answer.
func published(ctx context.Context, etcd *clientv3.Client) wire.Health {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	h, _, _ := health.Published(ctx, etcd)
	return h
}
