// Package recoverall recovers an installation after etcd was lost or restored from a backup: every cluster
// (recovery.Rescue), and the control plane's state if the bucket has a copy (package controlstate).
//
// Plan changes nothing. Run keeps no progress of its own: each step finds what is left to do in etcd and in the bucket,
// so an interrupted recovery is resumed with a new plan. No node gives up its memory before its shard's log is in the
// bucket and has been loaded from there.
package recoverall

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/app/recovery"
	"github.com/redoubtdb/redoubt/internal/app/recovery/controlstate"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Installation is the clusters that share a main etcd and a prefix in a bucket. For a Plan, Control and the result of
// Open may lack an etcd client. Everything then counts as lost.
type Installation struct {
	Bucket  *s3segments.Store // opened without a cluster
	Control *controlstate.Backup
	Etcd    []string // the main etcd's endpoints
	Named   string   // a cluster that is known to belong to it, or ""
	// Open opens a cluster. keys are the master keys that the control plane has recorded for it.
	Open func(ctx context.Context, name string, keys []string) (recovery.Cluster, error)

	LostEtcds  []string // see recovery.Rescue
	AcceptLoss bool
	Progress   func(snapshot.Progress)
	Step       func(format string, args ...any) // is told what is being done
}

// Outcome is what Run has done for one cluster.
type Outcome struct {
	Cluster string `json:"cluster"`
	*recovery.Outcome
}

// job is the recovery of one cluster.
type job struct {
	Cluster
	recovery.Rescue
}

// Run recovers the clusters of a plan that need it, and returns those that it has finished. If a cluster fails, no
// cluster continues with the next step.
func (in Installation) Run(ctx context.Context, p *Plan) (done []Outcome, err error) {
	if err := in.takeOverMirrors(ctx, p); err != nil {
		return nil, err
	}
	// Restoring the state halts a control plane that still runs elsewhere. So it waits until the clusters have proved to be
	// down, unless they need its registry of etcd clusters, or it has to remove outdated keys.
	managed := p.Control != nil
	early := managed && (len(p.Control.Etcds) > 0 || p.Control.Condition != controlstate.Lost)
	if early {
		if err := in.restoreControl(ctx); err != nil {
			return nil, err
		}
	}
	jobs, err := in.save(ctx, p)
	if err == nil && managed && !early {
		err = in.restoreControl(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		in.Step("cluster %s: rebuilding its shards in etcd", j.Name)
		if out, err := j.Rebuild(ctx); err == nil {
			done = append(done, Outcome{j.Name, out})
		} else if err := j.failure(err); err != nil {
			return done, err
		}
	}
	if err := in.adoptMirrors(ctx, p); err != nil {
		return done, err
	}
	if managed {
		in.Step("resuming the control plane")
		if err := in.Control.Finish(ctx); err != nil {
			return done, err
		}
	}
	for _, j := range jobs {
		err = errors.Join(err, j.failure(j.Release(ctx)))
	}
	return done, err
}

func (in Installation) restoreControl(ctx context.Context) error {
	in.Step("restoring the control plane's state")
	_, err := in.Control.Restore(ctx)
	return err
}

// save asks the nodes of all clusters before it waits for any.
func (in Installation) save(ctx context.Context, p *Plan) (saved []*job, failed error) {
	var asked []*job
	for _, c := range p.Clusters {
		j := &job{Cluster: c, Rescue: recovery.Rescue{LostEtcds: in.LostEtcds, AcceptLoss: in.AcceptLoss, Progress: in.Progress, Topology: c.record.Topology}}
		var needed bool
		var err error
		if j.Rescue.Cluster, err = in.Open(ctx, c.Name, c.record.EncryptionKeys); err == nil {
			needed, err = j.Ask(ctx)
		}
		if failed = errors.Join(failed, c.failure(err)); needed {
			asked = append(asked, j)
		}
	}
	for _, j := range asked {
		in.Step("cluster %s: saving what its nodes hold", j.Name)
		err := j.Save(ctx)
		if err == nil {
			saved = append(saved, j)
		}
		failed = errors.Join(failed, j.failure(err))
	}
	return saved, failed
}

// failure names the cluster in an error. A cluster that was being deleted may be incomplete, which is none.
func (c Cluster) failure(err error) error {
	if err == nil || c.record.Deleting {
		return nil
	}
	return fmt.Errorf("cluster %s: %w", c.Name, err)
}
