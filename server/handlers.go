package server

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// listen answers other servers and the operator's commands.
func (s *supervisor) listen() (stop func(), err error) {
	a := admission{dir: s.dir, self: s.self, etcd: s.etcd, clock: s.witnesses.Clock, state: s.state, status: s.status.Load, audit: s.cfg.Audit, log: s.log}
	server := peer.NewServer(s.self.ID, a.authorize)
	peer.Join.Handle(server, a.admit)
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
	s.meter.Handle(server, s.dir, func(v *health.Vitals) {
		s.mover.DescribeMoves(v)
		s.notifier.Describe(v)
	})
	s.mover.Handle(server)
	s.monitor.Handle(server)
	s.notifier.Handle(server)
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
