package server

import (
	"context"
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
)

// resetEtcd founds the next generation on this machine. The others find it through their surveys.
func (s *supervisor) resetEtcd(ctx context.Context, force bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return errStopping
	}
	if !s.vetted.Load() {
		return errors.New("the server is still starting: `redoubt server ls` shows what it is waiting for")
	}
	known := s.state().View
	switch l := etcdstate.Assess(ctx, s.etcd, s.peers, known); {
	case !l.Lost:
		return nil
	case !l.Certain && !force:
		return roster.Refusal("etcd has no quorum, but enough voters may still have their data: bring them back, or add --force if they are gone for good")
	}
	if err := s.follower.CompareCAs(ctx); err != nil {
		return err
	}
	record, err := s.bucket.Latest(ctx)
	switch {
	case err != nil:
		return err
	case record == nil || record.Generation < known.Generation:
		return roster.Refusef("%s has lost the record of this installation", s.bucket.URL(""))
	case record.Generation > known.Generation && record.Founder.ID != s.self.ID && !force:
		return roster.Refusef("server %s has already started a new etcd: continue the recovery there, or force it if that machine is gone for good", record.Founder.Name)
	}
	if record, err = s.bucket.Claim(ctx, *record, s.self); err != nil {
		return err
	}
	s.log.Warn("replacing the lost etcd", "generation", record.Generation)
	s.services.stop()
	s.member.Stop()
	machines := slices.DeleteFunc(slices.Clone(known.Machines), func(m roster.Machine) bool { return m.ID != s.self.ID && m.RaftURL() == s.self.RaftURL() })
	for i := range machines {
		machines[i].Removing = false // a removal would stop nodes
		machines[i].Moving, machines[i].Member = false, 0
	}
	founded, err := setup.FoundEtcd(context.WithoutCancel(ctx), s.dir, s.state(), record.Generation, machines, s.log)
	if err == nil {
		err = s.update(func(next *home.State) { *next = founded })
	}
	if err != nil {
		return err
	}
	return errors.Join(s.pointTo(founded.View), s.tendMember(nil, new(roster.Status)))
}
