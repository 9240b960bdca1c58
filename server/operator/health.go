package operator

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/checkup"
	"github.com/redoubtdb/redoubt/server/clockvote"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/server/vitals"
)

// MemberMetrics implements doctor.Servers.
func (in *Installation) MemberMetrics(ctx context.Context, url string) (page string, now time.Time) {
	for _, m := range in.State.View.Machines {
		if m.ClientURL() == url {
			metrics, _ := peer.EtcdMetrics.Call(ctx, in.peers, m, peer.None{}) // doctor reports that there are none
			return metrics.Page, metrics.Time
		}
	}
	return "", time.Time{}
}

// CheckConditions implements doctor.Servers.
func (in *Installation) CheckConditions(ctx context.Context) error {
	bucket, err := founding.Open(ctx, in.Dir.StoreConfig(in.State.Shared))
	if err != nil {
		return err
	}
	defer bucket.Close()
	return bucket.CheckConditions(ctx, in.State.View.Generation)
}

// HealthFacts checks all machines now, and all clusters unless only names one.
func (in *Installation) HealthFacts(ctx context.Context, only string) health.Facts {
	return in.healthFacts(ctx, &checkup.Checkup{Etcd: in.etcd, Peers: in.peers}, only)
}

// FreshHealthFacts is HealthFacts of all clusters, whose primaries also check their logs in the bucket now.
func (in *Installation) FreshHealthFacts(ctx context.Context) health.Facts {
	return in.healthFacts(ctx, &checkup.Checkup{Etcd: in.etcd, Peers: in.peers, FreshLogs: true}, "")
}

func (in *Installation) healthFacts(ctx context.Context, c *checkup.Checkup, only string) health.Facts {
	defer c.Release()
	in.reload()
	f := c.Facts(ctx, in.State, only)
	in.addBucketClock(ctx, f.Installation)
	in.addLocalDisks(f.Installation)
	return f
}

// MachinesHealth returns the health of the machines of a Survey, without that of the clusters, and their
// health.Fragility.
func (in *Installation) MachinesHealth(ctx context.Context, s roster.Survey, quorum bool) (_ wire.Health, fragility string) {
	f := health.Facts{Installation: checkup.DescribeMachines(ctx, in.etcd, in.peers, in.State.Self, s, quorum), Now: time.Now()}
	if quorum && !s.Recovering {
		ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		defer cancel()
		f.Fleet = health.GatherNodes(ctx, in.etcd)
	}
	in.addBucketClock(ctx, f.Installation)
	in.addLocalDisks(f.Installation)

	fragility = health.Fragility(f)
	if f.Fleet != nil {
		f.Fleet.Clusters = nil // their nodes were not asked
	}
	return health.Derive(f), fragility
}

// addLocalDisks measures this machine's disks if its server is down, because they may be the reason.
func (in *Installation) addLocalDisks(seen *health.Installation) {
	if slices.ContainsFunc(seen.Machines, func(m health.Machine) bool { return m.Name == seen.SeenFrom && !m.Up }) {
		seen.LocalDisks = vitals.MeasureDisks(in.Dir)
	}
}

// addBucketClock reads the bucket's clock if servers run, but none can be asked for its own reading. That is how a
// wrong clock shows on a sole server.
func (in *Installation) addBucketClock(ctx context.Context, seen *health.Installation) {
	if len(seen.Clocks()) == 0 || slices.ContainsFunc(seen.Machines, func(m health.Machine) bool { return m.Up }) {
		return
	}
	bucket, err := founding.Open(ctx, in.Dir.StoreConfig(in.State.Shared))
	if err != nil {
		return
	}
	defer bucket.Close()
	var c clockvote.BucketClock
	c.Refresh(ctx, clockvote.BucketWitness{Bucket: bucket, Dir: in.Dir, Shared: in.State.Shared})
	seen.BucketClock = c.Offset()
}
