package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdmember"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/roster"
)

// refresh reads and saves the current view. If that fails, it asks other servers where etcd is.
func (s *supervisor) refresh(ctx context.Context) (*roster.View, error) {
	known := s.state().View
	if newer := s.newer.Swap(nil); newer != nil && newer.Generation > known.Generation {
		s.setEndpoints(*newer)
		return nil, errors.New("moving to the recovered etcd")
	}
	v, err := etcdstate.ReadView(ctx, s.etcd)
	if _, listed := v.ByID(s.self.ID); err != nil || !listed || v.Precedes(known) || s.replaced(v.Generation) {
		s.log.Debug("cannot read the roster", "err", err)
		return nil, s.search(ctx, known, err)
	}
	if !v.Locates(s.self) {
		if v, err = s.recordAddress(ctx, v); err != nil {
			return nil, err
		}
	}
	if v.Generation > known.Generation {
		s.log.Warn("a recovery has replaced etcd; moving to the new one", "generation", v.Generation)
		s.services.stop()
		s.member.Stop()
		if err := member.SetAside(s.dir, s.log); err != nil {
			return nil, err
		}
	}
	if !v.Same(known) || known.Revision == 0 {
		if err := s.update(func(next *home.State) { next.View = v }); err != nil {
			return nil, err
		}
	}
	return &v, s.pointTo(v)
}

func (s *supervisor) setEndpoints(v roster.View) {
	if urls := v.Endpoints(); !slices.Equal(urls, s.etcd.Endpoints()) {
		s.etcd.SetEndpoints(urls...)
	}
}

// pointTo makes all processes on this machine use the voters of v.
func (s *supervisor) pointTo(v roster.View) error {
	s.setEndpoints(v)
	file := s.dir.Path(home.Members)
	if urls, err := etcdmember.Read(file); err == nil && slices.Equal(slices.Sorted(slices.Values(urls)), v.Endpoints()) {
		_ = etcdmember.Confirm(file) // or else each process asks etcd
		return nil
	}
	return etcdmember.Write(file, v.Endpoints())
}

// replaced reports whether a finished recovery has replaced a generation.
func (s *supervisor) replaced(generation int) bool {
	hints, _ := s.hints.Get() // then nothing is known
	return hints.Heartbeats.Established() > generation
}

func (s *supervisor) setStaleDataAside() error {
	if hasData, err := member.HasData(s.dir); err != nil || !hasData {
		return err
	}
	s.log.Warn("this machine's etcd data is an old copy, and will not be used")
	s.member.Stop()
	s.services.stop()
	return member.SetAside(s.dir, s.log)
}

// tendMember starts, stops or discards this machine's etcd member. current is nil without a quorum.
func (s *supervisor) tendMember(current *roster.View, status *roster.Status) error {
	stale, err := s.clock.Stale(s.state().MemberID)
	if stale {
		err = s.setStaleDataAside()
	}
	if err != nil {
		return err
	}
	// Members of a replaced etcd could form a second quorum among themselves.
	if s.replaced(s.state().View.Generation) {
		s.member.Stop()
		return nil
	}
	if status.HasData, err = member.HasData(s.dir); err != nil {
		status.HasData = true // not known to be lost
		return err
	}
	args := []string{"server", "etcd", "--dir", string(s.dir), "--log-level", s.cfg.LogLevel, "--log-format", s.cfg.LogFormat}

	switch roster.DutyOf(s.self, status.HasData, s.state().MemberID, current) {
	case roster.Idle:
		s.member.Stop()
	case roster.Resume:
		s.member.Ensure(args)
	case roster.ReportLoss:
		s.member.Stop()
		// Only etcd's leader changes the members. It reads this from the status, and replaces the member.
		own, _ := current.MemberOf(s.self)
		status.Lost = own.ID
	case roster.Discard:
		s.member.Stop()
		return member.SetAsideReplaced(s.dir, s.log)
	case roster.Join:
		own, _ := current.MemberOf(s.self)
		if s.member.Running() && own.ID == s.state().MemberID {
			return nil
		}
		s.member.Stop()
		// A database without its raft log may be left.
		if err := os.RemoveAll(s.dir.Path(home.EtcdMember)); err != nil {
			return err
		}
		if err := s.update(func(next *home.State) { next.MemberID = own.ID }); err != nil {
			return err
		}
		s.member.Ensure(append(args, "--learner"))
	}
	return nil
}

// checkMember returns an error unless the machine plays its part in etcd.
func (s *supervisor) checkMember(ctx context.Context, v roster.View, status *roster.Status) error {
	if v.Role(s.self) == roster.Worker {
		if len(v.Members) < roster.Voters {
			return fmt.Errorf("waiting to be added to etcd, whose leader must reach %s", s.self.ServerAddr())
		}
		return nil
	}
	h, err := etcdstate.MemberHealth(ctx, s.local)
	if err != nil {
		s.checked.Store(nil)
		s.log.Debug("the etcd member is not healthy", "err", err)
		return errors.New("waiting for its etcd member")
	}
	s.checked.Store(&etcdstate.LastCheck{At: time.Now(), View: v, Health: h})
	if status.Serving = h.ID; h.Full {
		return errors.New("etcd is full: if that lasts, check that logs reach the bucket, or raise --etcd-quota")
	}
	return nil
}

// recentHealth is etcdstate.MemberHealth for a report.
func (s *supervisor) recentHealth(ctx context.Context) (member.Health, error) {
	if last := s.checked.Load(); last.Recent() {
		return last.Health, nil
	}
	return etcdstate.MemberHealth(ctx, s.local)
}
