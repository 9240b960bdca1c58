package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/setup"
	"github.com/redoubtdb/redoubt/internal/server/timing"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

// revisionsEvery is how often a machine asks the others for a revision that it has missed.
const revisionsEvery = 10 * time.Second

const needsApply = "changed settings need restarts: run `redoubt server apply`"

// revisionState is what a supervisor knows about the settings that its processes run with.
type revisionState struct {
	credentials *home.CredentialsFile
	started     home.StartSums
	shared      home.Shared     // at the start
	amendments  home.Amendments // at the start

	staleNodes atomic.Bool // some have started with other settings
	missedCAs  atomic.Bool // the bucket names a CA that this machine does not know
}

// startRevision prepares the settings of the processes. It precedes the start of the agent.
func (s *supervisor) startRevision() (err error) {
	r := &s.revision
	if r.credentials, err = s.dir.UseCredentialsFile(s.state().Shared); err != nil {
		return err
	}
	r.started, r.shared, r.amendments = s.startSums(), s.state().Shared, s.secrets.Amendments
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
	d.AutomaticMoves, d.Preflight = s.secrets.AutomaticMoves(), true
	switch {
	case d.Restart, s.revision.staleNodes.Load():
		d.Pending = needsApply
	case s.secrets.RotatesCAs():
		d.Pending = "a rotation of the CAs waits for `redoubt server rotate ca --confirm`"
	case s.secrets.NextKey != "":
		d.Pending = "a new master key waits for `redoubt server rotate master-key --confirm FILE`"
	}
	return d
}

func (s *supervisor) handleRevisions(server *peer.Server) {
	peer.Amend.Handle(server, func(ctx context.Context, a peer.Amendment) (peer.None, error) {
		if a.Event.Action == trustCAAction { // the command has dated the new CAs by this machine's clock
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
	peer.TryOwnCredentials.Handle(server, s.tryOwnCredentials)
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
	status := *s.status.Load()
	status.Settings = s.describeRevision()
	s.status.Store(&status)
	s.log.Info("adopted new settings", "revision", next.Revision, "needs_restart", status.Settings.Restart)
	return nil
}

// followRevisions runs until ctx ends. It needs no quorum, because a recovery may depend on new access keys.
func (s *supervisor) followRevisions(ctx context.Context) {
	nodesChecked := false
	for pause := timing.Tick; backoff.Sleep(ctx, pause) == nil; {
		status := s.status.Load()
		survey, _ := s.peers.Survey(ctx, status.View)
		if from, newest := survey.NewestSettings(); newest > status.Settings.Revision {
			if err := s.catchUp(ctx, from); err != nil && ctx.Err() == nil {
				s.log.Warn("cannot adopt the installation's new settings", "err", err)
			}
		}
		limited, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		if !status.Quorum {
			_ = s.compareCAs(limited) // search reports the result
		} else if !nodesChecked && status.Settings.Revision > 0 {
			if all, err := fleet.Open(s.etcd, fleet.Options{}).Overview(limited); err == nil {
				stale, err := staleClusters(all.Assigned[s.self.Name], all.Statuses[s.self.Name], status.Settings.NodesSince)
				nodesChecked = err == nil && len(stale) == 0
				s.revision.staleNodes.Store(len(stale) > 0)
			}
		}
		if cancel(); !s.revision.staleNodes.Load() {
			pause = revisionsEvery
		} else {
			pause = timing.Tick // so that the request for a restart ends with it
		}
	}
}

// staleClusters returns the clusters of one machine's nodes that have started before a time on its clock.
func staleClusters(assigned map[string]fleet.Assignment, statuses map[string]fleet.Status, since time.Time) (names []string, err error) {
	for node, a := range assigned {
		switch status, reported := statuses[node]; {
		case a.Goal != fleet.Run:
		case !reported:
			err = fmt.Errorf("waiting for the agent of node %s", node)
		case !status.Started.IsZero() && status.Started.Before(since):
			names = append(names, a.Cluster)
		}
	}
	return names, err
}

// compareCAs returns a Refusal if this machine's directory is from before a rotation of the CAs.
func (s *supervisor) compareCAs(ctx context.Context) error {
	latest, noBucket := s.bucket.LatestRevision(ctx)
	own, err := s.dir.Secrets()
	if err = cmp.Or(noBucket, err); err != nil {
		return err
	}
	s.revision.missedCAs.Store(latest.Number > own.Revision && !slices.Contains([]string{own.Authorities.Peer.Cert, own.OtherCAs().Peer.Cert}, latest.PeerCA))
	return s.refuseMissedCAs()
}

func (s *supervisor) refuseMissedCAs() error {
	if !s.revision.missedCAs.Load() {
		return nil
	}
	return roster.Refusef("the CAs were rotated since this directory was in use. Run `redoubt server remove %s` on another server, "+home.RejoinAdvice+
		". If no other server is left, use --init --rebuild instead", s.self.Name, s.dir)
}
