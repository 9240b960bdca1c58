package etcdfence

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// ShardRef names a shard of any cluster.
type ShardRef struct {
	Cluster string
	Shard   int
}

func (r ShardRef) String() string { return fmt.Sprintf("shard %d of %s", r.Shard, r.Cluster) }

// EtcdUsage lists the shards of all clusters, except removed ones, by the name of their etcd. It reads only main, and
// tries until ctx ends.
func EtcdUsage(ctx context.Context, main *clientv3.Client) (map[string][]ShardRef, error) {
	clusters, err := clusterNames(ctx, main)
	if err != nil {
		return nil, err
	}
	return usageOf(ctx, main, clusters)
}

// usage is EtcdUsage, and includes c even if it has no key yet. A role that is limited to c sees only that.
func (c *Cluster) usage(ctx context.Context) (map[string][]ShardRef, error) {
	clusters, err := clusterNames(ctx, c.main)
	if err != nil && !denied(err) {
		return nil, err
	}
	if !slices.Contains(clusters, c.name) {
		clusters = append(clusters, c.name)
	}
	return usageOf(ctx, c.main, clusters)
}

func usageOf(ctx context.Context, main *clientv3.Client, clusters []string) (map[string][]ShardRef, error) {
	usage := map[string][]ShardRef{}
	for _, name := range clusters {
		p, err := OpenCluster(main, name, Options{}).liveShards(ctx)
		if err != nil {
			return nil, fmt.Errorf("list the shards of cluster %s: %w", name, err)
		}
		for _, shard := range slices.Sorted(maps.Keys(p)) {
			usage[p[shard]] = append(usage[p[shard]], ShardRef{name, shard})
		}
	}
	return usage, nil
}

// clusterNames reads one key of each cluster.
func clusterNames(ctx context.Context, main *clientv3.Client) (names []string, _ error) {
	c := OpenCluster(main, "", Options{})
	for from, end := etcdkeys.Clusters, clientv3.GetPrefixRangeEnd(etcdkeys.Clusters); ; {
		resp, err := c.read(ctx, clientv3.OpGet(from, clientv3.WithRange(end), clientv3.WithLimit(1), clientv3.WithKeysOnly()))
		if err != nil {
			return nil, fmt.Errorf("list the clusters: %w", err)
		}
		kv := kvOf(resp, 0)
		if kv == nil {
			return names, nil
		}
		from = string(kv.Key) + "\x00"
		if name, _, ok := strings.Cut(string(kv.Key[len(etcdkeys.Clusters):]), "/"); ok {
			names, from = append(names, name), clientv3.GetPrefixRangeEnd(etcdkeys.Cluster(name))
		}
	}
}

// liveShards is the etcd of each shard that has one and was not removed.
func (c *Cluster) liveShards(ctx context.Context) (Placement, error) {
	t, err := c.Topology(ctx)
	if err != nil {
		return nil, err
	}
	p, err := c.Placement(ctx)
	if err != nil {
		return nil, err
	}
	p[0] = etcdset.Main
	maps.DeleteFunc(p, func(shard int, _ string) bool { return t.Shard(shard) != nil && !t.Has(shard) })
	// A member without a placement is about to get one, unless an earlier version has created it.
	tails, err := c.readTails(ctx, c.name, slices.DeleteFunc(t.Members(), func(shard int) bool { return p[shard] != "" }), 0)
	for shard := range tails {
		p[shard] = etcdset.Main
	}
	return p, err
}
