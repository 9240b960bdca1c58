package coordinator

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/mover"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Resign passes etcd's leadership to the fittest healthy voter, if this machine has it and there is one.
func (c Coordinator) Resign(ctx context.Context) error {
	if !etcdstate.Leads(ctx, c.Local) {
		return nil
	}
	s, err := c.survey(ctx)
	if next := c.leadershipFacts(ctx, s.View, s.Healthy).Successors(); len(next) > 0 {
		return c.moveLeader(ctx, s.View, next[0].Machine, timing.EtcdTimeout)
	}
	return err
}

// isLeader is like etcdstate.Leads, but takes the member's word for it, and so works while etcd is slow.
func (c Coordinator) isLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	return c.Local.IsLeader(ctx)
}

// leadershipFacts compares this machine with the other voters that are eligible.
func (c Coordinator) leadershipFacts(ctx context.Context, v roster.View, eligible func(roster.Machine) bool) rolemove.Facts {
	others := slices.DeleteFunc(v.With(roster.Voter), func(m roster.Machine) bool { return m.ID == c.Self.ID || !eligible(m) })
	reports := mover.AskFitness(ctx, c.Peers, others) // first, because it can take a second, in which its own report would age
	return rolemove.OfEtcdLeader(c.Fitness(), reports)
}

func (c Coordinator) moveLeader(ctx context.Context, v roster.View, to string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	m, _ := v.ByName(to)
	next, _ := v.MemberOf(m)
	_, err := c.Local.MoveLeader(ctx, next.ID)
	return err
}

// WatchLeadership hands etcd's leadership over whenever this machine is unfit for it, until ctx ends. Only the leader
// can do that, and one that hangs altogether loses an election instead. A slow leader makes requests time out, so
// this uses the saved view, and does not wait for a quorum or take the roster's lock.
func (c Coordinator) WatchLeadership(ctx context.Context) {
	for cadence.Sleep(ctx, timing.Tick/2) == nil {
		// Its own measurement costs no request, so a healthy installation sends none.
		if !c.Fitness().SlowDisk() {
			continue
		}

		// Each of these requests can wait for a commit to the slow disk.
		v, held := c.State().View, false
		var lock sync.WaitGroup
		lock.Go(func() { held = v.Recovering || c.locked(ctx) })
		leader := c.isLeader(ctx)
		if lock.Wait(); !leader {
			continue
		}

		// A voter that leaves or changes its address would soon have to hand over again.
		facts := c.leadershipFacts(ctx, v, func(m roster.Machine) bool { return !m.Removing && !m.Moving })
		facts.Held = held
		if d := rolemove.DecideLeader(facts); d != (rolemove.Decision{}) {
			c.stepDown(ctx, v, d)
		}
	}
}

// locked reports whether another voter may be about to restart, pause or leave. No answer is no hold, because the
// slow disk may be its cause.
func (c Coordinator) locked(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.Tick)
	defer cancel()
	locked, err := roster.Locked(ctx, c.Local.Client)
	return err == nil && locked
}

func (c Coordinator) stepDown(ctx context.Context, v roster.View, d rolemove.Decision) {
	// A slow member also takes long to learn that its request has succeeded.
	err := c.moveLeader(ctx, v, d.To, timing.ChangeTimeout)
	c.History.Add(rolemove.Attempt{Move: d.Move, Failed: err != nil})
	if err != nil {
		c.Log.Warn("cannot hand etcd's leadership over", "to", d.To, "evidence", d.Evidence, "err", err)
		return
	}
	c.Events.Announce(ctx, c.Self, wire.Warning, "EtcdLeaderMoved", fmt.Sprintf("moved etcd's leadership from %s to %s, because %s", d.From, d.To, d.Evidence))
}
