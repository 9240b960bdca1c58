package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// EtcdShards is Shards in etcd.
type EtcdShards struct {
	Client *clientv3.Client
	Fence  Fence

	conditions *[]clientv3.Cmp // see While; a pointer keeps the type comparable
}

var _ Shards = EtcdShards{}

func (s EtcdShards) open(cluster string, shard int) *etcdfence.Shard {
	return etcdfence.Open(s.Client, cluster, shard, etcdfence.Options{})
}

func (s EtcdShards) cluster(name string) *etcdfence.Cluster {
	return etcdfence.OpenCluster(s.Client, name, etcdfence.Options{})
}

// State reads a shard.
func (s EtcdShards) State(ctx context.Context, cluster string, shard int) (etcdfence.State, error) {
	return s.open(cluster, shard).State(ctx)
}

// Nodes lists the registered nodes of a cluster.
func (s EtcdShards) Nodes(ctx context.Context, cluster string) ([]etcdfence.NodeInfo, error) {
	return s.cluster(cluster).Nodes(ctx)
}

// Relays lists the hosts that hold the cluster's endpoint.
func (s EtcdShards) Relays(ctx context.Context, cluster string) ([]etcdfence.NodeInfo, error) {
	return s.cluster(cluster).Relays(ctx)
}

// RequestHandover is fenced by the shard's epoch: a request that comes too late names a
// term that has ended.
func (s EtcdShards) RequestHandover(ctx context.Context, cluster string, shard int, h etcdfence.Handover) error {
	return s.open(cluster, shard).RequestHandover(ctx, h)
}

// RecordRemoval implements Shards.
func (s EtcdShards) RecordRemoval(ctx context.Context, cluster string, shard int, node string) error {
	return etcdfence.RecordRemoval(ctx, s.open(cluster, shard), node)
}

// Watch tells of nodes that come, go or change their role or upgrade state, but not of how far they
// have come.
func (s EtcdShards) Watch(ctx context.Context, cluster string, changed func()) error {
	told := ""
	return s.cluster(cluster).WatchNodes(ctx, func(nodes []etcdfence.NodeInfo) {
		var b strings.Builder
		for _, n := range nodes {
			fmt.Fprintf(&b, "%s %s %d %s %v\n", n.ID, n.Role, n.Shard, n.Started, n.Upgrade)
		}
		if b.String() != told {
			told = b.String()
			changed()
		}
	})
}

// projected are the parts of a cluster's keys that Project owns.
var projected = []string{etcdkeys.Users, etcdkeys.ACLs, etcdkeys.Parameters}

// maxOps is how many operations one transaction may have; etcd takes 128 unless it is
// set.
const maxOps = 100

// Project writes what differs, and deletes what is not named. Users are written before
// others are deleted.
func (s EtcdShards) Project(ctx context.Context, cluster string, keys map[string]string) error {
	base := etcdkeys.Cluster(cluster)
	have, err := s.readProjected(ctx, cluster)
	if err != nil {
		return err
	}
	for ops := range slices.Chunk(difference(base, have, keys), maxOps) {
		if err := s.commit(ctx, ops); err != nil {
			return fmt.Errorf("write users and parameters of %s: %w", cluster, err)
		}
	}
	return nil
}

// readProjected returns the keys that Project owns.
func (s EtcdShards) readProjected(ctx context.Context, cluster string) (map[string]string, error) {
	base := etcdkeys.Cluster(cluster)
	var gets []clientv3.Op
	for _, p := range projected {
		gets = append(gets, clientv3.OpGet(base+p, clientv3.WithPrefix()))
	}
	resp, err := s.Client.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, fmt.Errorf("read users and parameters of %s: %w", cluster, err)
	}
	have := map[string]string{}
	for _, r := range resp.Responses {
		for _, kv := range r.GetResponseRange().Kvs {
			have[strings.TrimPrefix(string(kv.Key), base)] = string(kv.Value)
		}
	}
	return have, nil
}

// difference is what makes keys of what there is: all puts, then all deletions.
func difference(base string, have, want map[string]string) (ops []clientv3.Op) {
	for _, k := range slices.Sorted(maps.Keys(want)) {
		if v, ok := have[k]; !ok || v != want[k] {
			ops = append(ops, clientv3.OpPut(base+k, want[k]))
		}
	}
	for _, k := range slices.Sorted(maps.Keys(have)) {
		if _, ok := want[k]; !ok {
			ops = append(ops, clientv3.OpDelete(base+k))
		}
	}
	return ops
}

func (s EtcdShards) commit(ctx context.Context, ops []clientv3.Op) error {
	var conditions []clientv3.Cmp
	if s.conditions != nil {
		conditions = *s.conditions
	}
	resp, err := s.Client.Txn(ctx).If(s.Fence.Holds()).Then(clientv3.OpTxn(conditions, ops, nil)).Commit()
	switch {
	case err != nil:
		return err
	case !resp.Succeeded:
		return ErrDeposed
	case !resp.Responses[0].GetResponseTxn().Succeeded:
		return errRoleChanged
	}
	return nil
}
