package etcdfence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// Placement has the name of each placed shard's etcd cluster, by shard.
type Placement map[int]string

// Etcd names the etcd that has a shard's keys. That is main for shard 0, and for a shard that was never placed.
func (p Placement) Etcd(shard int) string { return cmp.Or(p[shard], etcdset.Main) }

// Etcds returns main, and then the other etcd clusters that have keys of the cluster, by name.
func (p Placement) Etcds() []string {
	others := slices.DeleteFunc(slices.Compact(slices.Sorted(maps.Values(p))), func(name string) bool { return name == etcdset.Main })
	return append([]string{etcdset.Main}, others...)
}

func (c *Cluster) placementKey(shard int) string {
	return c.folders.placement + fmt.Sprintf("%04d", shard)
}

func parsePlacement(values map[string]string) Placement {
	p := Placement{}
	for number, etcd := range values {
		if shard, err := strconv.Atoi(number); err == nil {
			p[shard] = etcd
		}
	}
	return p
}

// Placement reads in which etcd cluster each shard is, trying until ctx ends.
func (c *Cluster) Placement(ctx context.Context) (Placement, error) {
	values, err := c.readFolder(ctx, c.folders.placement)
	return parsePlacement(values), err
}

// Without returns a handle whose Nodes and Slots do not ask some etcd clusters, which the caller has found unavailable.
func (c *Cluster) Without(etcds ...string) *Cluster {
	partial := OpenCluster(c.main, c.name, c.o)
	partial.skipped = etcds
	return partial
}

// asked returns the etcd clusters that Nodes and Slots read.
func (c *Cluster) asked(p Placement) []string {
	return slices.DeleteFunc(p.Etcds(), func(name string) bool { return slices.Contains(c.skipped, name) })
}

// locateShard is the locate of a shard's conn. A shard that is neither placed nor initialized may yet go anywhere.
func (s *Shard) locateShard(ctx context.Context) (name string, final bool, err error) {
	if s.id == 0 {
		return etcdset.Main, true, nil
	}
	gets := []clientv3.Op{clientv3.OpGet(s.placementKey(s.id)), clientv3.OpGet(s.k.sealed)}
	resp, err := s.Cluster.do(ctx, "read", requestTimeout, clientv3.OpTxn(nil, gets, nil))
	if err != nil {
		return "", false, fmt.Errorf("read the placement of shard %d: %w", s.id, err)
	}
	if kv := kvOf(resp, 0); kv != nil {
		return string(kv.Value), true, nil
	}
	return etcdset.Main, kvOf(resp, 1) != nil, nil
}

// Client returns the client of the shard's etcd, trying until ctx ends. The caller must not close it.
func (s *Shard) Client(ctx context.Context) (*clientv3.Client, error) {
	cli, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	return cli.Client, nil
}

// Etcd names the etcd cluster to which the shard's last request went.
func (s *Shard) Etcd() string { return s.lastClient().name }

// registry lists the etcd clusters, trying until ctx ends. A role that is older than the registry may not read it. Such
// an installation has only main.
func (c *Cluster) registry(ctx context.Context) (all []etcdset.Etcd, err error) {
	err = c.retryRead(ctx, "list the etcd clusters", func(ctx context.Context) (err error) {
		all, err = etcdset.List(ctx, c.main)
		return err
	})
	if denied(err) {
		return []etcdset.Etcd{{Name: etcdset.Main}}, nil
	}
	return all, err
}

func denied(err error) bool { return errors.Is(err, rpctypes.ErrPermissionDenied) }

// DrainingShards returns the members of the cluster whose etcd is draining.
func (c *Cluster) DrainingShards(ctx context.Context) ([]int, error) {
	all, err := c.registry(ctx)
	draining := map[string]bool{}
	for _, e := range all {
		if e.Draining {
			draining[e.Name] = true
		}
	}
	if len(draining) == 0 {
		return nil, err
	}
	t, err := c.Topology(ctx)
	if err != nil {
		return nil, err
	}
	p, err := c.Placement(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(t.Members(), func(shard int) bool { return !draining[p.Etcd(shard)] }), nil
}
