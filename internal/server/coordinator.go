package server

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
	"github.com/redoubtdb/redoubt/internal/server/etcdstate"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/login"
	"github.com/redoubtdb/redoubt/internal/server/member"
	"github.com/redoubtdb/redoubt/internal/server/mover"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/rolemove"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

// defragTimeout bounds a defragmentation.
const defragTimeout = 5 * time.Minute

// coordinator does the work on etcd that only one machine may do at a time. Apart from events, it talks only to the local member.
type coordinator struct {
	self   roster.Machine
	local  member.Local
	peers  peer.Client
	hints  *founding.HintCache
	events mover.Events
	log    *slog.Logger
	newer  *atomic.Pointer[roster.View] // see supervisor

	fitness func() rolemove.Report // of this machine
	checked *atomic.Pointer[etcdstate.LastCheck]
}

func (c coordinator) survey(ctx context.Context) (roster.Survey, error) {
	v, err := etcdstate.ReadView(ctx, c.local.Client)
	if err != nil {
		return roster.Survey{}, err
	}
	s, _ := c.peers.Survey(ctx, v)
	for _, other := range s.Statuses {
		if other.Quorum && other.View.Generation > v.Generation {
			c.newer.Store(&other.View)
			return s, errors.New("a forced recovery has replaced this etcd")
		}
	}
	return s, nil
}

// memberChanger returns a task that calls changeMembers, unless the last check and a survey show no need.
func (c coordinator) memberChanger(survey func(context.Context, roster.View) roster.Survey) func(context.Context) error {
	return func(ctx context.Context) error {
		if c.checked.Load().MembersAreSettled(ctx, survey) {
			return nil
		}
		return c.changeMembers(ctx)
	}
}

// changeMembers takes the next step of roster.Plan, if this machine is etcd's leader.
func (c coordinator) changeMembers(ctx context.Context) error {
	if !etcdstate.Leads(ctx, c.local) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	s, err := c.survey(ctx)
	step := roster.Plan(s)
	if err != nil || step == (roster.Step{}) {
		return err
	}
	if step.Machine.ID == c.self.ID {
		return c.resign(ctx)
	}
	unlock, err := roster.Lock(ctx, c.local.Client, "a change of etcd's members")
	if err != nil {
		return err
	}
	defer unlock()
	if now, err := etcdstate.ReadView(ctx, c.local.Client); err != nil || !now.Same(s.View) {
		return err
	}
	switch target, _ := s.MemberOf(step.Machine); step.Action {
	case roster.AddLearner:
		_, err = c.local.MemberAddAsLearner(ctx, []string{step.Machine.RaftURL()})
	case roster.Promote:
		// From now on, a copy of a sole voter's data would be a second quorum.
		if len(s.With(roster.Voter)) == 1 {
			err = c.hints.Beat(ctx, s.View, c.self)
		}
		if err == nil {
			_, err = c.local.MemberPromote(ctx, target.ID)
		}
	case roster.RemoveMember:
		_, err = c.local.MemberRemove(ctx, target.ID)
	case roster.Forget:
		err = forget(ctx, c.local.Client, step.Machine)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", step.Action, step.Machine.Name, err)
	}
	c.log.Info("changed the membership", "action", step.Action, "server", step.Machine.Name)
	if old := step.Machine; step.Action == roster.RemoveMember && s.Role(old) == roster.Voter && s.Healthy(old) {
		c.events.Announce(ctx, old, wire.Normal, "VoteMoved", describeVoteMove(s.View, old))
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

// spaceReclaimer returns a task that defragments the local member when that is due, and lets a full etcd accept
// writes again.
func (c coordinator) spaceReclaimer() func(context.Context) error {
	var next time.Time
	return func(ctx context.Context) error {
		if c.checked.Load().SpaceIsFine() {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, defragTimeout)
		defer cancel()
		switch h, err := etcdstate.MemberHealth(ctx, c.local); {
		case err != nil || h.Learner: // the supervisor reports the first, and etcd allows a learner no maintenance
		case h.Full && h.HasRoom():
			c.log.Info("etcd has room again")
			return c.local.Disarm(ctx)
		case h.Full && time.Now().After(next):
			// Without writes, there is no lock, and InUse is stale. So try, for at most a tenth of the time.
			began := time.Now()
			defer func() { next = began.Add(10 * time.Since(began)) }()
			return c.local.Shrink(ctx)
		case !h.Full && h.Fragmented():
			return c.defragment(ctx)
		}
		return nil
	}
}

// defragment pauses the local member, if the quorum can do without it.
func (c coordinator) defragment(ctx context.Context) error {
	unlock, err := roster.Lock(ctx, c.local.Client, "the defragmentation of "+c.self.Name)
	if err != nil {
		return err
	}
	defer unlock()
	if s, err := c.survey(ctx); err != nil || s.CheckRestart(c.self) != nil {
		return err
	}
	if err := c.resign(ctx); err != nil {
		return err
	}
	c.log.Info("defragmenting the etcd member")
	return c.local.Shrink(ctx)
}

// heartbeat returns a task with which etcd's leader keeps the bucket's heartbeat and list of machines current.
// report is told the result of each write, and nil while another machine leads.
func (c coordinator) heartbeat(report func(error)) func(context.Context) error {
	var saved roster.View
	var last time.Time
	return func(ctx context.Context) error {
		known := c.checked.Load()
		if known.Recent() && known.Health.Leader && known.View.Same(saved) && time.Since(last) < founding.HeartbeatEvery {
			return nil
		}
		if known.Follows() || !etcdstate.Leads(ctx, c.local) {
			saved = roster.View{}
			c.hints.Yield()
			report(nil)
			return nil
		}
		v, err := etcdstate.ReadView(ctx, c.local.Client)
		if err != nil || v.Same(saved) && time.Since(last) < founding.HeartbeatEvery {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, founding.HeartbeatEvery)
		defer cancel()
		began := time.Now()
		if err = c.hints.Beat(ctx, v, c.self); err == nil && !slices.Equal(v.Machines, saved.Machines) {
			err = c.hints.Bucket.SaveMachines(ctx, v.Machines)
		}
		if report(err); err == nil {
			saved, last = v, began.Add(-timing.Tick/2) // so that the next one does not just miss its tick
			err = roster.RecordHeartbeat(ctx, c.local.Client, began)
		}
		return err
	}
}

// keepRecords stores what a recovery and a rebuild need again, after the bucket was emptied.
func (s *supervisor) keepRecords(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, recordsEvery)
	defer cancel()
	if s.newer.Load() != nil || !etcdstate.Leads(ctx, s.local) {
		return nil
	}
	secrets, err := s.dir.Secrets()
	if err != nil {
		return err
	}
	restored, err := founding.RestoreRecords(ctx, s.bucket, s.state(), secrets)
	if restored {
		s.log.Warn("the bucket had lost the installation's record, which was stored again")
	}
	return err
}

// recordsEvery is how often etcd's leader checks that the bucket still has the installation's record.
const recordsEvery = time.Minute
