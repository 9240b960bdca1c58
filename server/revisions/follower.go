package revisions

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Follower finds the revisions that a machine has missed. It is safe for concurrent use.
type Follower struct {
	Dir     home.Dir
	Self    roster.Machine
	Etcd    *clientv3.Client
	Peers   peer.Client
	Bucket  founding.Bucket
	Status  func() *roster.Status
	CatchUp func(ctx context.Context, from roster.Machine) error // adopts that machine's revision
	Log     *slog.Logger

	staleNodes atomic.Bool
	missedCAs  atomic.Bool // the bucket names a CA that this machine does not know
}

// HasStaleNodes reports whether some of the machine's nodes have started with other settings.
func (f *Follower) HasStaleNodes() bool { return f.staleNodes.Load() }

// revisionsEvery is how often a machine asks the others for a revision that it has missed.
const revisionsEvery = 10 * time.Second

// NeedsApply is the roster.Settings.Pending of a machine that waits for a restart.
const NeedsApply = "changed settings need restarts: run `redoubt server apply`"

// Run runs until ctx ends. It needs no quorum, because a recovery may depend on new access keys.
func (f *Follower) Run(ctx context.Context) {
	nodesChecked := false
	for pause := timing.Tick; backoff.Sleep(ctx, pause) == nil; {
		status := f.Status()
		survey, _ := f.Peers.Survey(ctx, status.View)
		if from, newest := survey.NewestSettings(); newest > status.Settings.Revision {
			if err := f.CatchUp(ctx, from); err != nil && ctx.Err() == nil {
				f.Log.Warn("cannot adopt the installation's new settings", "err", err)
			}
		}
		limited, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		if !status.Quorum {
			_ = f.CompareCAs(limited) // search reports the result
		} else if !nodesChecked && status.Settings.Revision > 0 {
			if all, err := fleet.Open(f.Etcd, fleet.Options{}).Overview(limited); err == nil {
				stale, err := StaleClusters(all.Assigned[f.Self.Name], all.Statuses[f.Self.Name], status.Settings.NodesSince)
				nodesChecked = err == nil && len(stale) == 0
				f.staleNodes.Store(len(stale) > 0)
			}
		}
		if cancel(); !f.staleNodes.Load() {
			pause = revisionsEvery
		} else {
			pause = timing.Tick // so that the request for a restart ends with it
		}
	}
}

// StaleClusters returns the clusters of one machine's nodes that have started before a time on its clock.
func StaleClusters(assigned map[string]fleet.Assignment, statuses map[string]fleet.Status, since time.Time) (names []string, err error) {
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

// CompareCAs returns a Refusal if this machine's directory is from before a rotation of the CAs.
func (f *Follower) CompareCAs(ctx context.Context) error {
	latest, noBucket := f.Bucket.LatestRevision(ctx)
	own, err := f.Dir.Secrets()
	if err = cmp.Or(noBucket, err); err != nil {
		return err
	}
	f.missedCAs.Store(latest.Number > own.Revision && !slices.Contains([]string{own.Authorities.Peer.Cert, own.OtherCAs().Peer.Cert}, latest.PeerCA))
	return f.RefuseMissedCAs()
}

// RefuseMissedCAs repeats the last result of CompareCAs, without a request.
func (f *Follower) RefuseMissedCAs() error {
	if !f.missedCAs.Load() {
		return nil
	}
	return roster.Refusef("the CAs were rotated since this directory was in use. Run `redoubt server remove %s` on another server, "+home.RejoinAdvice+
		". If no other server is left, use --init --rebuild instead", f.Self.Name, f.Dir)
}
