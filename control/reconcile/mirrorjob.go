package reconcile

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
)

const (
	// mirrorKeys begins the key of a job of the kind Mirror, and its settings end it.
	mirrorKeys = "mirror/"
	// mirrorRunning is the progress of that job once a standby has its shards.
	mirrorRunning = "running"
	// maxMirrorRetry bounds the wait after it has failed.
	maxMirrorRetry = 10 * time.Second
	// maxFinishTries keeps the loss of the other region from blocking a deletion.
	maxFinishTries = 4
)

// MirrorKeeper is a Snapshotter that can delete a standby.
type MirrorKeeper interface {
	// PurgeEtcd deletes a cluster from etcd, and keeps its objects.
	PurgeEtcd(ctx context.Context, cluster string) error
}

// mirror keeps the job of a cluster with a mirror running. It reports whether the shards may be managed: those of a
// new standby may not until that job has created all of them.
func (d *decider) mirror() bool {
	c := &d.in.Cluster
	created := c.Status.ObservedVersion > 0
	standby := c.Spec.Standby && (!created || d.in.Region.Following) // one without a source needs the job until it is promoted
	if !c.Spec.Mirrored() && !standby || !created && !c.Spec.Standby {
		d.stopMirror("")
		return created || !c.Spec.Standby
	}
	a := StartJob{Key: mirrorKeys + c.Spec.MirrorStore + "/" + c.Spec.MirrorRetention, Kind: Mirror}
	if key := c.Spec.KMSKeyARN; key != "" {
		a.Key += "/" + key
	}
	j := d.in.Jobs[a.Key]
	if j.Err != "" {
		d.stall("mirror store %s: %s", c.Spec.MirrorStore, j.Err)
	}
	switch wait := j.RetryAt.Sub(d.in.Now); {
	case !d.stopMirror(a.Key), j.Running:
	case wait > 0:
		d.wake(wait)
	default:
		d.act(a)
	}
	if created || j.Progress == mirrorRunning && !slices.Contains(c.Spec.Inherit, spec.FieldEndpointPorts) { // the spec may be older than the progress
		return true
	}
	d.pend("creating the standby: %s", j.Progress)
	return false
}

// stopMirror stops the mirror jobs other than keep, and reports whether none of them runs.
func (d *decider) stopMirror(keep string) bool {
	stopped := true
	for _, key := range slices.Sorted(maps.Keys(d.in.Jobs)) {
		if key == keep || !strings.HasPrefix(key, mirrorKeys) {
			continue
		}
		d.act(StopJob{Key: key})
		if d.in.Jobs[key].Running {
			d.pend("stopping the mirror")
			stopped = false
		}
	}
	return stopped
}

// finishMirror reports whether the last copy of a deleted cluster has ended. The status records that, so that no copy
// is made of partly deleted data.
func (d *decider) finishMirror() bool {
	c := &d.in.Cluster.Spec
	if !c.Mirrored() || d.status.ObservedVersion == 0 || d.status.MirrorFinished {
		return true
	}
	a := StartJob{Key: string(FinishMirror), Kind: FinishMirror}
	if j := d.in.Jobs[a.Key]; !j.Done && !j.Running && j.Tries >= maxFinishTries {
		d.events = append(d.events, Event{Warning: true, Reason: "MirrorIncomplete",
			Message: "mirror store " + c.MirrorStore + " may lack the last writes and the final snapshot: " + j.Err})
	} else if !d.job(a).Done {
		return false
	}
	d.status.MirrorFinished = true
	return true
}

// startMirror carries out a StartJob of the kind Mirror. It runs until it is stopped, so it is not queued.
func (d *Driver) startMirror(c *Cluster, a StartJob) {
	wake := func() { d.queue.add(keyCluster + c.Name) }
	d.jobs.Start(jobs.Job{
		Cluster: c.Name, Name: a.Key, Resumable: true, MaxBackoff: maxMirrorRetry, Ended: wake,
		Advanced: func(_, after any) bool { return after == mirrorRunning },
		Run: func(ctx context.Context, report func(any)) (_ any, err error) {
			if d.cfg.Regions == nil {
				return nil, errNoRegions
			}
			if c.Spec.Standby && c.Status.ObservedVersion == 0 {
				err = d.cfg.Regions.CreateStandby(ctx, &c.Spec, func(text string) { report(text) })
			}
			if err == nil {
				err = d.cfg.Regions.Run(ctx, &c.Spec, func() { report(mirrorRunning); wake() })
			}
			if ctx.Err() == nil {
				d.ended(ctx, c.Name, a, err)
			}
			return nil, err
		},
	})
}

// purgeStandby deletes a standby. Its objects are the other region's mirror, and may be the last copy, so they stay.
func (d *Driver) purgeStandby(ctx context.Context, c *spec.Cluster) error {
	keeper, ok := d.cfg.Snapshotter.(MirrorKeeper)
	if !ok || d.cfg.Regions == nil {
		return errNoRegions
	}
	if err := d.cfg.Regions.Leave(ctx, c.Name); err != nil {
		return err
	}
	return keeper.PurgeEtcd(ctx, c.Name)
}
