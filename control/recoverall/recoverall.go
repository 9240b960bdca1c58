// Package recoverall recovers an installation after etcd was lost or restored from a backup: every cluster
// (recovery.Rescue), and the control plane's state if the bucket has a copy (package controlstate).
//
// Plan changes nothing. Run keeps no progress of its own: each step finds what is left to do in etcd and in the bucket,
// so an interrupted recovery is resumed with a new plan. No node gives up its memory before its shard's log is in the
// bucket and has been loaded from there.
//
// Run checks every cluster before it takes anything over. If it ends before that, it withdraws its requests to the nodes.
package recoverall

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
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
	Disks      []rescue.Disk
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
	skip bool // it needs no recovery, or has failed
}

// Run recovers the clusters of a plan that need it, and returns those that it has finished. If a cluster fails, no
// cluster continues with the next step.
func (in Installation) Run(ctx context.Context, p *Plan) (done []Outcome, err error) {
	var jobs []*job
	defer func() {
		for _, j := range jobs {
			err = errors.Join(err, j.failure(j.Close(ctx)))
		}
	}()
	// Some clusters cannot be asked until the mirrors or the state are taken over. They are checked in the bucket first.
	var first, later []Cluster
	for _, c := range p.Clusters {
		if c.mirror || c.needsState {
			later = append(later, c)
		} else {
			first = append(first, c)
		}
	}
	if err := errors.Join(in.checkMirrors(ctx, p), in.CheckDown(ctx, later)); err != nil {
		return nil, err
	}
	if jobs, err = in.prepare(ctx, first); err != nil {
		return nil, err
	}
	if err := in.takeOver(ctx, p); err != nil {
		return nil, err
	}
	more, err := in.prepare(ctx, later)
	if jobs = append(jobs, more...); err != nil {
		return nil, err
	}
	return in.commit(ctx, p, jobs)
}

// step is one part of every job.
type step struct {
	doing string
	do    func(*job, context.Context) error
}

// each finishes a step for all jobs before it begins the next.
func (in Installation) each(ctx context.Context, jobs []*job, steps ...step) (failed error) {
	for _, s := range steps {
		for _, j := range jobs {
			if j.skip {
				continue
			}
			in.Step("cluster %s: %s", j.Name, s.doing)
			if err := s.do(j, ctx); err != nil {
				j.skip, failed = true, errors.Join(failed, j.failure(err))
			}
		}
		if failed != nil {
			break
		}
	}
	return failed
}

// prepare runs the steps that take nothing over. The caller closes the jobs, also after an error.
func (in Installation) prepare(ctx context.Context, clusters []Cluster) (jobs []*job, _ error) {
	for _, c := range clusters {
		jobs = append(jobs, &job{Cluster: c, Rescue: recovery.Rescue{
			LostEtcds: in.LostEtcds, AcceptLoss: in.AcceptLoss, Disks: in.Disks, Progress: in.Progress, Topology: c.record.Topology, Level: c.record.Level,
		}})
	}
	ask := func(j *job, ctx context.Context) (err error) {
		if j.Rescue.Cluster, err = in.Open(ctx, j.Name, j.record.EncryptionKeys); err != nil {
			return err
		}
		needed, err := j.Ask(ctx)
		j.skip = !needed
		return err
	}
	waiting := fmt.Sprintf("waiting for its nodes to report their last writes (up to %.0f s)", recovery.AnswerWithin.Seconds())
	return jobs, in.each(ctx, jobs, step{"asking its nodes", ask}, step{waiting, (*job).Check},
		step{"saving what its nodes hold", (*job).Save}, step{"checking that it is still down", (*job).Confirm})
}

// takeOver stops the mirrors, and halts any control plane that still runs elsewhere.
func (in Installation) takeOver(ctx context.Context, p *Plan) error {
	if err := in.takeOverMirrors(ctx, p); err != nil || p.Control == nil {
		return err
	}
	in.Step("restoring the control plane's state")
	_, err := in.Control.Restore(ctx)
	return err
}

func (in Installation) commit(ctx context.Context, p *Plan, jobs []*job) (done []Outcome, _ error) {
	rebuild := func(j *job, ctx context.Context) error {
		out, err := j.Rebuild(ctx)
		if err == nil {
			done = append(done, Outcome{j.Name, out})
		} else if j.record.Deleting { // its nodes must still be released
			return nil
		}
		return err
	}
	if err := in.each(ctx, jobs, step{"stopping its nodes", (*job).Stop}, step{"rebuilding its shards in etcd", rebuild}); err != nil {
		return done, err
	}
	if err := in.adoptMirrors(ctx, p); err != nil {
		return done, err
	}
	if p.Control != nil {
		in.Step("resuming the control plane")
		if err := in.Control.Finish(ctx); err != nil {
			return done, err
		}
	}
	return done, in.each(ctx, jobs, step{"releasing its nodes", (*job).Release})
}

// failure names the cluster in an error. A cluster that was being deleted may be incomplete, which is none.
func (c Cluster) failure(err error) error {
	if err == nil || c.record.Deleting {
		return nil
	}
	return fmt.Errorf("cluster %s: %w", c.Name, err)
}
