package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// locate asks the machines of a view, and those that only the hints know. The survey has each where it has answered.
func (s *supervisor) locate(ctx context.Context, known roster.View, hints founding.Hints) (roster.Survey, roster.Absence) {
	survey, absence := s.peers.Survey(ctx, known)
	for _, hinted := range [][]roster.Machine{hints.Moved, hints.Machines} {
		hinted = slices.DeleteFunc(slices.Clone(hinted), func(m roster.Machine) bool {
			asked, _ := known.ByID(m.ID)
			return m.ID == s.self.ID || survey.Up(m) || asked.ServerAddr() == m.ServerAddr()
		})
		more, absent := s.peers.Survey(ctx, roster.View{Machines: hinted})
		maps.Copy(survey.Statuses, more.Statuses)
		absence = cmp.Or(absence, absent)
		for _, m := range hinted {
			if more.Up(m) {
				survey.View = survey.Relocated(m)
			}
		}
	}
	for _, other := range survey.Statuses {
		s.clock.Learn(other.Clock)
	}
	return survey, absence
}

// newestView returns the latest view of the survey's generation that lists self, with each machine where it has answered.
func newestView(self roster.Machine, s roster.Survey, beats founding.Heartbeats) roster.View {
	newest, views := s.View, []roster.View{beats[s.Generation].View}
	for _, other := range s.Statuses {
		views = append(views, other.View)
	}
	for _, v := range views {
		if _, listed := v.ByID(self.ID); listed && v.Generation == s.Generation && v.Revision > newest.Revision {
			newest = v
		}
	}
	for _, m := range s.Machines {
		if s.Up(m) {
			newest = newest.Relocated(m)
		}
	}
	return newest.Relocated(self)
}

// vet compares the machine's data with what the bucket and other machines know, before its member first runs. It
// returns an error until one of them has answered. A plain restart needs neither, so it works in an outage of S3.
func (s *supervisor) vet(ctx context.Context) error {
	hints, noBucket := s.hints.Get()
	if noBucket != nil && time.Since(s.started) < timing.EtcdTimeout {
		return errStarting
	}
	survey, _ := s.locate(ctx, s.state().View, hints)
	if noBucket != nil && !s.dir.IsOriginal() && !hasWitness(survey) {
		return fmt.Errorf("waiting for a ready server or the bucket, to check that its data is not an old copy: %s: %w", noBucketAdvice, noBucket)
	}
	if err := s.adopt(survey, hints); err != nil {
		return err
	}
	s.vetted.Store(true)
	return s.tendMember(nil, new(roster.Status))
}

// hasWitness reports whether a machine with checked data has answered. Old copies must not vouch for each other: they
// would form a quorum, and overwrite the raft log of the machine that has the newest data.
func hasWitness(s roster.Survey) bool {
	for _, other := range s.Statuses {
		if other.HasData && !other.Unvetted {
			return true
		}
	}
	return false
}

// adopt saves the best view that a survey has found.
func (s *supervisor) adopt(survey roster.Survey, hints founding.Hints) error {
	if survey.Outgrown(s.self) {
		if err := s.setStaleDataAside(); err != nil {
			return err
		}
	}
	v := newestView(s.self, survey, hints.Heartbeats)
	if v.Same(s.state().View) {
		return nil
	}
	s.setEndpoints(v)
	return s.update(func(next *home.State) { next.View = v })
}

// search finds out why etcd does not answer this machine, and returns that. unread is etcd's error, if any.
func (s *supervisor) search(ctx context.Context, known roster.View, unread error) error {
	hints, _ := s.hints.Get() // it does without
	survey, absence := s.locate(ctx, known, hints)
	if absence.ProvesRemoval(s.self.ID, known) {
		s.exit(roster.ErrRemoved)
		return roster.ErrRemoved
	}
	if err := s.adopt(survey, hints); err != nil {
		return err
	}
	survey.View = s.state().View
	established, found := hints.Heartbeats.Established(), 0
	for id, other := range survey.Statuses {
		if id != s.self.ID && other.Quorum && other.View.Generation >= max(known.Generation, established, found) {
			found = other.View.Generation
			s.setEndpoints(other.View)
		}
	}
	_, recovered := hints.Heartbeats[established].View.ByID(s.self.ID)
	switch lost, _ := survey.QuorumIsGone(); {
	case established > known.Generation && !recovered, absence.Generation > known.Generation && !hints.Heartbeats[absence.Generation].View.Recovering:
		return fmt.Errorf("the installation was recovered without this machine: "+home.RejoinAdvice, s.dir)
	case found > 0 && unread != nil:
		return cmp.Or(s.follower.RefuseMissedCAs(), fmt.Errorf("%w, which another server reaches: %w", etcdstate.ErrNoQuorum, unread))
	case found > 0:
	case established > known.Generation:
		return errors.New("a recovery has replaced its etcd: waiting for the servers of the new one")
	case absence.Generation == known.Generation:
		return fmt.Errorf("another server does not list this machine, and has no record of its removal. If that server runs from an old copy of its "+
			"directory, stop it. If you have removed this machine, "+home.RejoinAdvice, s.dir)
	case lost:
		return cmp.Or(s.follower.RefuseMissedCAs(), errors.New("etcd's data is lost, or is an old copy: run `redoubt recover --all` on one server"))
	}
	return cmp.Or(s.follower.RefuseMissedCAs(), etcdstate.ErrNoQuorum)
}
