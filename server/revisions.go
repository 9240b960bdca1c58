package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
	"github.com/redoubtdb/redoubt/server/timing"
)

// revisionState is what a supervisor knows about the settings that its processes run with.
type revisionState struct {
	credentials *home.CredentialsFile
	started     home.StartSums
	shared      home.Shared     // at the start
	amendments  home.Amendments // at the start
	// webhook is that of the saved revision. The notifier must not wait for the lock, which a check holds in an outage.
	webhook atomic.Pointer[home.Webhook]
}

// startRevision prepares the settings of the processes. It precedes the start of the agent.
func (s *supervisor) startRevision() (err error) {
	r := &s.revision
	if r.credentials, err = s.dir.UseCredentialsFile(s.state().Shared); err != nil {
		return err
	}
	r.started, r.shared, r.amendments = s.startSums(), s.state().Shared, s.secrets.Amendments
	r.webhook.Store(new(s.secrets.Webhook()))
	original := s.dir.IsOriginal()
	err = s.update(func(next *home.State) {
		if next.Nodes.Sum != r.started.Nodes {
			next.Nodes = home.NodeSettings{Sum: r.started.Nodes, Since: s.started}
			next.StoreChecked = next.StoreChecked && s.secrets.Revision == 0
		}
	})
	if err != nil || !original {
		return err
	}
	return s.dir.MarkOriginal() // or this save would look like a copy, which waits for the bucket
}

func (s *supervisor) startSums() home.StartSums {
	return s.secrets.StartSums(s.state().Shared, s.revision.credentials)
}

func (s *supervisor) describeRevision() *roster.Settings {
	d := &roster.Settings{Revision: s.secrets.Revision, Restart: s.startSums() != s.revision.started, NodesSince: s.state().Nodes.Since}
	d.AutomaticMoves, d.Preflight, d.Notifies = s.secrets.AutomaticMoves(), true, true
	switch {
	case d.Restart, s.follower.HasStaleNodes():
		d.Pending = revisions.NeedsApply
	case s.secrets.RotatesCAs():
		d.Pending = "a rotation of the CAs waits for `redoubt server rotate ca --confirm`"
	case s.secrets.NextKey != "":
		d.Pending = "a new master key waits for `redoubt server rotate master-key --confirm FILE`"
	}
	return d
}

func (s *supervisor) handleRevisions(server *peer.Server) {
	peer.Amend.Handle(server, func(ctx context.Context, a peer.Amendment) (peer.None, error) {
		if a.Event.Action == revisions.TrustCAAction { // the command has dated the new CAs by this machine's clock
			if err := s.witnesses.CheckClockForIssuing(ctx); err != nil {
				return peer.None{}, err
			}
		}
		return peer.None{}, s.amend(ctx, a)
	})
	peer.Revision.Handle(server, func(context.Context, peer.None) (home.Secrets, error) {
		s.mu.Lock() // so an amendment in progress ends first
		defer s.mu.Unlock()
		secrets := s.secrets
		secrets.Env = nil
		return secrets, nil
	})
	peer.CatchUp.Handle(server, func(ctx context.Context, from roster.Machine) (peer.None, error) {
		return peer.None{}, s.catchUp(ctx, from)
	})
	s.handleOptions(server)
	peer.TryOwnCredentials.Handle(server, s.preflight.TryOwnCredentials)
	peer.Audit.Handle(server, func(_ context.Context, e audit.Event) (peer.None, error) {
		s.cfg.Audit.Record(e)
		return peer.None{}, nil
	})
}

// catchUp adopts another machine's revision, if that is newer.
func (s *supervisor) catchUp(ctx context.Context, from roster.Machine) error {
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	next, err := peer.Revision.Call(ctx, s.peers, from, peer.None{})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if next.Revision <= s.secrets.Revision {
		return nil
	}
	return s.adoptRevision(next)
}

// adoptRevision saves a revision, applies what needs no restart, and then reports it. After a crash, setup.Run derives
// the other files from the secrets. mu is held.
func (s *supervisor) adoptRevision(next home.Secrets) error {
	if s.stopped {
		return errStopping
	}
	next = s.secrets.Adopt(next)
	state := s.state()
	state.Shared = next.Amend(state.Shared)
	expiry, err := setup.Install(s.dir, state, next, s.witnesses.Clock)
	if err == nil {
		err = errors.Join(s.revision.credentials.Update(next), s.update(func(saved *home.State) { saved.Shared = state.Shared }))
	}
	if err != nil {
		return fmt.Errorf("cannot save revision %d of the settings: %w", next.Revision, err)
	}
	s.secrets, s.expiry = next, expiry
	s.revision.webhook.Store(new(next.Webhook()))
	status := *s.status.Load()
	status.Settings = s.describeRevision()
	s.status.Store(&status)
	s.log.Info("adopted new settings", "revision", next.Revision, "needs_restart", status.Settings.Restart)
	return nil
}

var errStopping = errors.New("the server is stopping")

// amend makes the next revision. The supervisor does it, because a command may lack the service's way to the bucket.
func (s *supervisor) amend(ctx context.Context, a peer.Amendment) (err error) {
	defer func() { s.cfg.Audit.Record(withOutcome(a.Event, err)) }()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*timing.ChangeTimeout)
	defer cancel()
	for _, name := range a.Regions {
		if err := revisions.CheckRegionHolds(ctx, s.cfg.MirrorStore, name, a.Next.KeyFile().Keys().ID()); err != nil {
			return fmt.Errorf("the region of mirror store %s: %w. If it is lost, or has received the key in another way, add --skip-other-regions", name, err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopped:
		return errStopping
	case a.Next.Revision != s.secrets.Revision:
		return founding.ErrConcurrent
	}
	if a.Next.Revision, err = s.writer.Record(ctx, s.secrets, s.secrets.Adopt(a.Next)); err != nil {
		return errors.Join(err, s.revision.credentials.Update(s.secrets))
	}
	a.Event.Resource = fmt.Sprint("revision/", a.Next.Revision)
	return s.adoptRevision(a.Next)
}

func withOutcome(e audit.Event, err error) audit.Event {
	if err == nil {
		return e
	}

	e.Outcome, e.Reason = audit.Failed, fmt.Sprintf("%.1000s", err)
	if roster.IsRefusal(err) {
		e.Outcome = audit.Denied
	}
	return e
}
