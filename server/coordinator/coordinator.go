package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/login"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/mover"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// defragTimeout bounds a defragmentation.
const defragTimeout = 5 * time.Minute

// Coordinator does the work on etcd that only one machine may do at a time.
type Coordinator struct {
	Dir     home.Dir
	Self    roster.Machine
	Local   member.Local
	Peers   peer.Client
	Bucket  founding.Bucket
	Hints   *founding.HintCache
	Clock   *member.Clock
	Events  mover.Events
	History *mover.History
	Log     *slog.Logger

	State   func() home.State
	Status  func() *roster.Status
	Fitness func() rolemove.Report // of this machine
	Checked *atomic.Pointer[etcdstate.LastCheck]
	// Newer receives the view of a later generation, if a survey finds one while this one still has a quorum.
	Newer *atomic.Pointer[roster.View]
}

func (c Coordinator) survey(ctx context.Context) (roster.Survey, error) {
	v, err := etcdstate.ReadView(ctx, c.Local.Client)
	if err != nil {
		return roster.Survey{}, err
	}
	s, _ := c.Peers.Survey(ctx, v)
	for _, other := range s.Statuses {
		if other.Quorum && other.View.Generation > v.Generation {
			c.Newer.Store(&other.View)
			return s, errors.New("a forced recovery has replaced this etcd")
		}
	}
	return s, nil
}

// MemberChanger returns a task that calls changeMembers, unless the last check and a survey show no need.
func (c Coordinator) MemberChanger() func(context.Context) error {
	return func(ctx context.Context) error {
		if c.Checked.Load().MembersAreSettled(ctx, c.surveyOthers) {
			return nil
		}
		return c.changeMembers(ctx)
	}
}

// changeMembers takes the next step of roster.Plan, if this machine is etcd's leader.
func (c Coordinator) changeMembers(ctx context.Context) error {
	if !etcdstate.Leads(ctx, c.Local) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()

	s, err := c.survey(ctx)
	step := roster.Plan(s)
	if err != nil || step == (roster.Step{}) {
		return err
	}
	// Removing the leader would pause writes for an election. The next leader derives the same step.
	if step.Machine.ID == c.Self.ID {
		return c.Resign(ctx)
	}

	unlock, err := roster.Lock(ctx, c.Local.Client, "a change of etcd's members")
	if err != nil {
		return err
	}
	defer unlock()
	// The survey was made without the lock, so its step holds only if the view has not changed since.
	if now, err := etcdstate.ReadView(ctx, c.Local.Client); err != nil || !now.Same(s.View) {
		return err
	}

	switch target, _ := s.MemberOf(step.Machine); step.Action {
	case roster.AddLearner:
		_, err = c.Local.MemberAddAsLearner(ctx, []string{step.Machine.RaftURL()})
	case roster.Promote:
		// From now on, a copy of a sole voter's data would be a second quorum.
		if len(s.With(roster.Voter)) == 1 {
			err = c.Hints.Beat(ctx, s.View, c.Self)
		}
		if err == nil {
			_, err = c.Local.MemberPromote(ctx, target.ID)
		}
	case roster.RemoveMember:
		_, err = c.Local.MemberRemove(ctx, target.ID)
	case roster.Forget:
		err = forget(ctx, c.Local.Client, step.Machine)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", step.Action, step.Machine.Name, err)
	}
	c.Log.Info("changed the membership", "action", step.Action, "server", step.Machine.Name)
	if old := step.Machine; step.Action == roster.RemoveMember && s.Role(old) == roster.Voter && s.Healthy(old) {
		c.Events.Announce(ctx, old, wire.Normal, "VoteMoved", describeVoteMove(s.View, old))
	}
	return nil
}

func describeVoteMove(before roster.View, old roster.Machine) string {
	var voters []string
	for _, m := range before.With(roster.Voter) {
		if m.ID != old.ID {
			voters = append(voters, m.Name+" in "+m.AZ)
		}
	}
	return fmt.Sprintf("moved the vote of %s out of zone %s; the voters are now %s", old.Name, old.AZ, strings.Join(voters, ", "))
}

// forget has a machine's nodes replaced, and revokes its access.
func forget(ctx context.Context, etcd *clientv3.Client, m roster.Machine) error {
	if err := errors.Join(fleet.Open(etcd, fleet.Options{}).RemoveHost(ctx, m.Name), login.Revoke(ctx, etcd, m)); err != nil {
		return err
	}
	return roster.FinishRemoval(ctx, etcd, m)
}

// SpaceReclaimer returns a task that defragments the local member when that is due, and lets a full etcd accept
// writes again.
func (c Coordinator) SpaceReclaimer() func(context.Context) error {
	var next time.Time
	return func(ctx context.Context) error {
		if c.Checked.Load().SpaceIsFine() {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, defragTimeout)
		defer cancel()
		switch h, err := etcdstate.MemberHealth(ctx, c.Local); {
		case err != nil || h.Learner: // the supervisor reports the first, and etcd allows a learner no maintenance
		case h.Full && h.HasRoom():
			c.Log.Info("etcd has room again")
			return c.Local.Disarm(ctx)
		case h.Full && time.Now().After(next):
			// Without writes, there is no lock, and InUse is stale. So try, for at most a tenth of the time.
			began := time.Now()
			defer func() { next = began.Add(10 * time.Since(began)) }()
			return c.Local.Shrink(ctx)
		case !h.Full && h.Fragmented():
			return c.defragment(ctx)
		}
		return nil
	}
}

// defragment pauses the local member, if the quorum can do without it.
func (c Coordinator) defragment(ctx context.Context) error {
	unlock, err := roster.Lock(ctx, c.Local.Client, "the defragmentation of "+c.Self.Name)
	if err != nil {
		return err
	}
	defer unlock()
	// The member answers nothing meanwhile, so the rule for a restart applies, and it must not be the leader.
	if s, err := c.survey(ctx); err != nil || s.CheckRestart(c.Self) != nil {
		return err
	}
	if err := c.Resign(ctx); err != nil {
		return err
	}
	c.Log.Info("defragmenting the etcd member")
	return c.Local.Shrink(ctx)
}

// Heartbeat returns a task with which etcd's leader keeps the bucket's heartbeat and list of machines current.
// report is told the result of each write, and nil while another machine leads.
func (c Coordinator) Heartbeat(report func(error)) func(context.Context) error {
	var saved roster.View
	var last time.Time
	return func(ctx context.Context) error {
		known := c.Checked.Load()
		if known.Recent() && known.Health.Leader && known.View.Same(saved) && time.Since(last) < founding.HeartbeatEvery {
			return nil
		}
		if known.Follows() || !etcdstate.Leads(ctx, c.Local) {
			saved = roster.View{}
			c.Hints.Yield()
			report(nil)
			return nil
		}
		v, err := etcdstate.ReadView(ctx, c.Local.Client)
		if err != nil || v.Same(saved) && time.Since(last) < founding.HeartbeatEvery {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, founding.HeartbeatEvery)
		defer cancel()
		began := time.Now()
		err = c.Hints.Beat(ctx, v, c.Self)
		if err == nil && !slices.Equal(v.Machines, saved.Machines) {
			err = c.Hints.Bucket.SaveMachines(ctx, v.Machines)
		}
		report(err)

		if err == nil {
			saved, last = v, began.Add(-timing.Tick/2) // so that the next one does not just miss its tick
			err = roster.RecordHeartbeat(ctx, c.Local.Client, began)
		}
		return err
	}
}

// surveyOthers is the survey of peer.Client, without a request to this machine.
func (c Coordinator) surveyOthers(ctx context.Context, v roster.View) roster.Survey {
	others := slices.DeleteFunc(slices.Clone(v.Machines), func(m roster.Machine) bool { return m.ID == c.Self.ID })
	found, _ := c.Peers.Survey(ctx, roster.View{Machines: others})
	found.View = v
	if len(others) < len(v.Machines) {
		found.Statuses[c.Self.ID] = *c.Status()
	}
	return found
}
