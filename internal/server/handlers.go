package server

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/history/rescue"
	"github.com/redoubtdb/redoubt/internal/server/etcdstate"
	"github.com/redoubtdb/redoubt/internal/server/member"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/setup"
	"github.com/redoubtdb/redoubt/internal/server/timing"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/node"
)

// listen answers other servers and the operator's commands.
func (s *supervisor) listen() (stop func(), err error) {
	server := peer.NewServer(s.self.ID, s.authorize)
	peer.Join.Handle(server, s.admit)
	peer.ResetEtcd.Handle(server, func(ctx context.Context, force bool) (peer.None, error) { return peer.None{}, s.resetEtcd(ctx, force) })
	peer.Status.Handle(server, func(context.Context, peer.None) (roster.Status, error) {
		status := *s.status.Load()
		status.Unvetted = !s.vetted.Load() // before the clock, which then has what the check has learned
		// A recovery relies on this, so it is not left to the last check.
		hasData, err := member.HasData(s.dir)
		status.HasData, status.Clock = hasData || err != nil, s.clock.Known()
		status.DiskWasSlow = s.meter.DiskWasSlow()
		return status, nil
	})
	s.meter.Handle(server, s.dir, s.mover.DescribeMoves)
	s.mover.Handle(server)
	peer.OldDisks.Handle(server, func(ctx context.Context, _ peer.None) ([]rescue.Disk, error) { return member.ReadOldDisks(ctx, s.dir) })
	peer.Preflight.Handle(server, s.preflight.Answer)
	peer.Restart.Handle(server, func(ctx context.Context, _ peer.None) (peer.None, error) {
		if _, err := s.preflight.Answer(ctx, peer.Proposal{Restart: true}); err != nil {
			return peer.None{}, err
		}
		s.announceRestart(ctx)
		s.exit(ErrRestart)
		return peer.None{}, nil
	})
	peer.Renew.Handle(server, func(ctx context.Context, _ peer.None) (time.Time, error) {
		if err := s.witnesses.CheckClockForIssuing(ctx); err != nil {
			return time.Time{}, err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		err := s.renew(true)
		status := *s.status.Load()
		status.Certificates = s.expiry
		s.status.Store(&status)
		return s.expiry, err
	})
	s.handleRevisions(server)
	return server.Listen(s.self.ServerAddr(), s.dir, s.log)
}

// authorize accepts the machines of the saved roster, so that a recovery works without etcd. Only a fresh read
// shows that a machine is not listed.
func (s *supervisor) authorize(ctx context.Context, caller string) error {
	if _, listed := s.state().View.ByID(caller); listed {
		return nil
	}
	v, err := etcdstate.ReadView(ctx, s.etcd)
	if _, listed := v.ByID(caller); err != nil || listed {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	removedAt, err := roster.RemovedAt(ctx, s.etcd, caller)
	if err != nil {
		return err
	}
	return &peer.NotListedError{Absence: roster.Absence{Generation: v.Generation, RemovedAt: removedAt}}
}

// admit registers a machine that has a valid token.
func (s *supervisor) admit(ctx context.Context, r peer.JoinRequest) (w peer.Welcome, err error) {
	defer func() {
		if err != nil {
			s.log.Warn("a join has failed", "err", err)
		}
	}()
	if !s.status.Load().Quorum {
		return w, fmt.Errorf("server %s is %w", s.self.Name, etcdstate.ErrNoQuorum)
	}
	event := audit.Event{
		Action: "server.join", Actor: "join-token " + roster.Token{Secret: r.Secret}.ID(), Address: peer.CallerAddress(ctx),
		Resource: fmt.Sprintf("server/%.100s", r.Machine.Name),
	}
	defer func() { s.cfg.Audit.Record(withOutcome(event, err)) }()
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if err := cmp.Or(roster.CheckToken(ctx, s.etcd, r.Secret, s.witnesses.Clock.Agreed()), setup.CheckMachine(r.Machine)); err != nil {
		return w, err
	}
	if spec.CompareEngines(r.Version, node.Version()) < 0 {
		return w, roster.Refusef("this machine has Redoubt %s, and server %s has %s: install that version or a later one", r.Version, s.self.Name, node.Version())
	}
	s.announceJoin(ctx, r.Machine)
	if err := roster.Register(ctx, s.etcd, r.Machine); err != nil {
		return w, err
	}
	v, err := roster.Read(ctx, s.etcd)
	if err != nil {
		return w, err
	}
	s.log.Info("a machine has joined", "server", r.Machine.Name, "address", r.Machine.Address)
	secrets, err := s.dir.Secrets()
	return peer.Welcome{Shared: s.state().Shared, Secrets: secrets, View: v}, err
}
