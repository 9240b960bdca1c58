// Package etcdregistry manages the etcd clusters of a deployment in the API's terms. The API serves it, and the CLI
// uses it in place of the API's client when there is no control plane, so both give the same results.
//
// Errors wrap those of package etcdset. An unavailable additional etcd is a result, not an error, and delays a call
// by a few seconds at most. Authorization and auditing are the caller's job.
package etcdregistry

import (
	"context"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdmember"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// briefWait bounds a request to an etcd that may be down.
const briefWait = 2 * time.Second

// Registry is the list of etcd clusters in the main one. Its methods are those of the API's client.
type Registry struct{ Main *clientv3.Client }

// EtcdClusters lists all etcd clusters, the main one first.
func (r Registry) EtcdClusters(ctx context.Context) ([]wire.EtcdCluster, error) {
	etcds, err := etcdset.List(ctx, r.Main)
	if err != nil {
		return nil, err
	}
	return r.describe(ctx, etcds...)
}

// EtcdCluster returns one etcd cluster.
func (r Registry) EtcdCluster(ctx context.Context, name string) (*wire.EtcdCluster, error) {
	e, err := etcdset.Get(ctx, r.Main, name)
	if err != nil {
		return nil, err
	}
	described, err := r.describe(ctx, e)
	if err != nil {
		return nil, err
	}
	return &described[0], nil
}

// RegisterEtcd registers an etcd cluster, or changes its endpoints.
func (r Registry) RegisterEtcd(ctx context.Context, name string, endpoints []string) (*wire.EtcdCluster, error) {
	if err := etcdset.Register(ctx, r.Main, name, endpoints); err != nil {
		return nil, err
	}
	return r.EtcdCluster(ctx, name)
}

// DrainEtcd starts or stops draining an etcd cluster.
func (r Registry) DrainEtcd(ctx context.Context, name string, drain bool) (*wire.EtcdCluster, error) {
	if err := etcdset.SetDraining(ctx, r.Main, name, drain); err != nil {
		return nil, err
	}
	return r.EtcdCluster(ctx, name)
}

// RemoveEtcd unregisters an etcd cluster that has no shards.
func (r Registry) RemoveEtcd(ctx context.Context, name string) error {
	if _, down := admin.ProbeEtcd(ctx, r.Main, name, etcdkeys.Etcds); down == nil || name == etcdset.Main {
		return etcdfence.RemoveEtcd(ctx, r.Main, name)
	}
	soon, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	err := etcdfence.RemoveEtcd(soon, r.Main, name)
	if err != nil && soon.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %s does not answer, and restores need the keys of its former shards. Start it or, if it is lost, register an empty etcd under its name", etcdset.ErrConflict, name)
	}
	return err
}

func (r Registry) describe(ctx context.Context, etcds ...etcdset.Etcd) ([]wire.EtcdCluster, error) {
	usage, err := etcdfence.EtcdUsage(ctx, r.Main)
	if err != nil {
		return nil, err
	}
	all := make([]wire.EtcdCluster, len(etcds))
	var checks sync.WaitGroup
	for i, e := range etcds {
		out := &all[i]
		*out = wire.EtcdCluster{Name: e.Name, Endpoints: append([]string{}, e.Endpoints...), Draining: e.Draining, Healthy: true, Shards: []wire.EtcdShard{}}
		for _, s := range usage[e.Name] {
			out.Shards = append(out.Shards, wire.EtcdShard{Cluster: s.Cluster, Shard: s.Shard})
		}
		checks.Go(func() {
			if err := r.checkHealth(ctx, e.Name); err != nil {
				out.Healthy, out.Error = false, err.Error()
			}
		})
	}
	checks.Wait()
	return all, ctx.Err()
}

func (r Registry) checkHealth(ctx context.Context, name string) error {
	etcd, err := admin.ProbeEtcd(ctx, r.Main, name, etcdkeys.Etcds)
	if err != nil {
		return err
	}
	soon, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	list, err := etcd.AlarmList(soon)
	if err != nil {
		return fmt.Errorf("list its alarms: %w", err)
	}
	if len(list.Alarms) > 0 {
		return fmt.Errorf("it has raised the alarm %v", list.Alarms[0].Alarm)
	}
	return etcdmember.Check(ctx, etcd)
}
