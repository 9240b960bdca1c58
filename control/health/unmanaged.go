package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// Manager returns the facts of a cluster's control plane, and what that has stored about the cluster. It is for
// deployments without `redoubt server`. The facts are empty if the cluster is unmanaged, or if these credentials
// cannot read the control plane's keys.
func Manager(ctx context.Context, etcd *clientv3.Client, cluster string) Facts {
	ctx, cancel := context.WithTimeout(ctx, GatherTimeout)
	defer cancel()
	if f, err := readFleet(ctx, etcd); err == nil {
		if f.Clusters = slices.DeleteFunc(f.Clusters, func(c Cluster) bool { return c.Spec.Name != cluster }); len(f.Clusters) > 0 {
			return Facts{Fleet: f}
		}
	}
	return Facts{}
}

// Cluster returns a cluster's facts, for the caller to complete. One that is not in the fleet is added as unmanaged.
func (f *Facts) Cluster(name string) *Cluster {
	if f.Fleet != nil {
		if i := slices.IndexFunc(f.Fleet.Clusters, func(c Cluster) bool { return c.Spec.Name == name }); i >= 0 {
			return &f.Fleet.Clusters[i]
		}
	}
	c := &Cluster{Spec: spec.Cluster{Name: name}, Unmanaged: true}
	f.Unmanaged = append(f.Unmanaged, c)
	return c
}

// GatherUnmanaged adds the facts of a cluster that runs next to a control plane, but not under it. It follows Gather.
func (f *Facts) GatherUnmanaged(ctx context.Context, etcd *clientv3.Client, name string, o *observer.Observer) {
	if c := f.Cluster(name); c.Unmanaged {
		c.Err = c.readLive(ctx, etcd, o, time.Now().Add(handoverTime))
	}
}

// deployment is the part of a subject that decides which advice fits.
type deployment struct {
	serverless bool // it has no `redoubt server`
	unmanaged  bool // no control plane is responsible for the subject
	noQuorum   bool // its servers reach no quorum of etcd
}

// fit completes advice. It is written for servers, and is replaced where its commands would not work.
func (s subject) fit(row condition.Row, advice string) string {
	needsServer := strings.Contains(advice, "redoubt server") || strings.Contains(advice, "redoubt-server")
	needsControl := advice == row.Advice || strings.Contains(advice, "redoubt cluster ") || strings.Contains(advice, "redoubt parameter-group ")
	if s.serverless && (needsServer || s.unmanaged && needsControl) {
		advice = cmp.Or(row.AdviceByHand(), advice)
	}
	if s.noQuorum && needsQuorum(advice) {
		advice = "Restore etcd's quorum first. " + advice
	}
	if s.serverless && s.unmanaged { // a configuration file or a directory names the cluster
		return verdict.NameCluster(condition.Fill(advice, s.cluster, s.machine), s.cluster)
	}
	return complete(advice, s.cluster, s.machine)
}

// checkStatus checks what `redoubt status` and `redoubt doctor` read in addition to Gather.
func (s subject) checkStatus(c Cluster) {
	for _, fault := range c.NeedsRecovery {
		s.advise(condition.HistoryMismatch, critical, fault, admin.RecoveryAdvice+".")
	}
	if c.Live == nil {
		return
	}
	checkSpace := func(name string, space *admin.SpaceStatus) {
		if space != nil {
			s.in(name).checkEtcdSpace(name, etcdfence.Space{InUse: space.InUse, Quota: space.Quota, Full: space.Full})
		}
	}
	checkSpace("etcd", c.Live.EtcdSpace)
	for _, etcd := range c.Live.Etcds {
		if etcd.Name != etcdset.Main {
			checkSpace("etcd "+etcd.Name, etcd.Space)
		}
	}
	if c.Live.SnapshotsError != "" {
		s.add(condition.BucketUnreachable, critical, "this machine cannot read the bucket: %s", c.Live.SnapshotsError)
	}
	for _, shard := range c.Live.Shards {
		if s := s.in(fmt.Sprint("shard ", shard.Shard)); shard.Missing != nil && !s.found(condition.LogIncomplete) {
			s.add(condition.LogIncomplete, critical, "the bucket has lost part of the log of %s, so no node could restart", s.part)
		}
	}
}

// ReadRecovery compares etcd with the bucket, and sets NeedsRecovery.
func (c *Cluster) ReadRecovery(ctx context.Context, cluster admin.Cluster) {
	for _, f := range cluster.NeedRecovery(ctx) {
		c.NeedsRecovery = append(c.NeedsRecovery, f.String())
	}
}
