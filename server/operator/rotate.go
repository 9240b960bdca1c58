package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rollout"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/wal/level"
)

// rotation is what the next step of a rotation is decided from. Every machine runs with its secrets.
type rotation struct {
	home.Secrets
	removed    []string // the IDs of machines
	generation int      // of etcd
	clusters   []wire.Resource[spec.Cluster]
	now        time.Time
}

// allRunning requires an answer from every machine, so that none falls more than one step behind.
func allRunning(s roster.Survey, quorum bool) error {
	for _, m := range s.Machines {
		switch {
		case m.Removing:
			return fmt.Errorf("server %s is still being removed", m.Name)
		case !s.Up(m):
			return fmt.Errorf("a rotation needs every server, and %s does not answer: bring it back, or remove it", m.Name)
		}
	}
	return mayRestart(s, quorum)
}

// allSettled also requires that none needs a restart.
func allSettled(s roster.Survey, quorum bool) error {
	for _, m := range s.Machines {
		if settings := s.Statuses[m.ID].Settings; settings != nil && settings.Restart {
			return roster.Refusef("server %s still needs a restart: repeat the command", m.Name)
		}
	}
	return allRunning(s, quorum)
}

// settle finishes the previous step, which another command may have begun.
func (in *Installation) settle(ctx context.Context) (r rotation, err error) {
	if _, r.Secrets, err = in.distribute(ctx, allRunning); err != nil {
		return r, err
	}
	if r.Revision > 0 {
		if _, err = in.Apply(ctx); err != nil {
			return r, err
		}
	}
	var s roster.Survey
	if s, r.Secrets, err = in.distribute(ctx, allSettled); err != nil {
		return r, err
	}
	err = in.write(ctx, func(ctx context.Context) (err error) {
		if r.removed, err = roster.Removed(ctx, in.etcd); err == nil {
			r.clusters, err = in.liveClusters(ctx)
		}
		return err
	})
	r.generation, r.now = s.Generation, time.Now()
	return r, err
}

// step makes a revision, and settles it. regions are as in peer.Amendment.
func (in *Installation) step(ctx context.Context, action string, next home.Secrets, regions ...string) (rotation, error) {
	s, _ := in.Survey(ctx)
	if _, err := in.preflight(ctx, s, peer.Proposal{Next: &next}); err != nil {
		return rotation{}, err
	}
	if err := in.amend(ctx, peer.Amendment{Next: next, Regions: regions, Event: audit.Event{Action: action}}); err != nil {
		return rotation{}, err
	}
	return in.settle(ctx)
}

// checkFinalized refuses a rotation while a cluster can return to a version that could not follow it.
func (r rotation) checkFinalized() error {
	for _, c := range r.clusters {
		switch status := rollout.StatusOf(c); {
		case status.Upgrade.FinalizedLevel >= level.Oldest:
		case status.ObservedVersion == 0:
			return roster.Refusef("cluster %s is still being created: wait for it, or delete it", c.Spec.Name)
		default:
			return roster.Refusef("earlier versions cannot follow a rotation: upgrade cluster %s, and run `redoubt upgrade finalize --cluster %[1]s` first", c.Spec.Name)
		}
	}
	return nil
}
