package etcdfence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// ErrNotPlaced reports that no etcd cluster can take a shard, or not the one that was asked for.
var ErrNotPlaced = errors.New("cannot place the shard")

// PlaceShard decides in which etcd cluster a shard lives, and returns its name. It must be called before the shard is
// created, and may be repeated. With etcd "", a new shard goes to the one that has the fewest shards, among those that
// answer and are not draining. A shard that has a log stays with it, even if main has lost its placement.
//
// It tries until ctx ends. Errors: ErrNotPlaced, etcdset.ErrNotFound.
func (c *Cluster) PlaceShard(ctx context.Context, shard int, etcd string) (string, error) {
	if shard == 0 {
		return keepIn(etcdset.Main, etcd)
	}
	var b backoff.Backoff
	for {
		name, err := c.tryPlace(ctx, shard, etcd)
		if errors.Is(err, ErrGuard) {
			if err = backoff.Sleep(ctx, b.Next()); err == nil {
				continue
			}
		}
		if err != nil {
			return "", fmt.Errorf("shard %d: %w", shard, err)
		}
		return name, nil
	}
}

// tryPlace returns ErrGuard if what it has read changes before it has written.
func (c *Cluster) tryPlace(ctx context.Context, shard int, wanted string) (string, error) {
	key, k := c.placementKey(shard), newKeys(c.name, shard)
	resp, err := c.read(ctx, clientv3.OpGet(key))
	if err != nil {
		return "", err
	}
	placed, since := string(kvOf(resp, 0).GetValue()), resp.Header.Revision+1
	if placed != "" {
		if there, err := c.connTo(placed).examine(ctx, &k); err != nil {
			return "", err
		} else if there.hasLog {
			return keepIn(placed, wanted)
		}
	}
	registry, err := c.registry(ctx)
	if err == nil && wanted != "" {
		_, err = etcdset.Find(registry, wanted)
	}
	if err != nil {
		return "", err
	}
	candidates, err := c.candidates(ctx, registry, &k)
	if err != nil {
		return "", err
	}
	name, err := chooseEtcd(candidates, placed, wanted)
	if err != nil || name == placed {
		return name, err
	}
	guards := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(key), "<", since)}
	if len(registry) > 1 { // shards that start together must count each other
		guards[0] = clientv3.Compare(clientv3.ModRevision(c.folders.placement), "<", since).WithPrefix()
	}
	if e, _ := etcdset.Find(registry, name); name != etcdset.Main {
		guards = append(guards, e.Unchanged(), clientv3.Compare(clientv3.CreateRevision(k.shard), "<", since).WithPrefix())
	}
	_, err = c.guarded(ctx, "store the placement", guards, clientv3.OpPut(key, name))
	return name, err
}

// candidate is an etcd that has answered.
type candidate struct {
	name            string
	draining        bool
	hasLog, hasKeys bool // of the shard
	shards, own     int  // of all clusters, and of the shard's cluster
}

func (c *conn) examine(ctx context.Context, k *keys) (candidate, error) {
	resp, err := c.read(ctx, clientv3.OpGet(k.sealed), clientv3.OpGet(k.shard, clientv3.WithPrefix(), clientv3.WithCountOnly()))
	if err != nil {
		return candidate{}, err
	}
	return candidate{hasLog: kvOf(resp, 0) != nil, hasKeys: resp.Responses[1].GetResponseRange().Count > 0}, nil
}

// candidates returns the etcd clusters that answer, in the registry's order.
func (c *Cluster) candidates(ctx context.Context, registry []etcdset.Etcd, k *keys) (all []candidate, _ error) {
	var names []string
	for _, e := range registry {
		names = append(names, e.Name)
	}
	answers, err := gather(ctx, c, names, needs(etcdset.Main), func(ctx context.Context, to *conn) (candidate, error) { return to.examine(ctx, k) })
	var usage map[string][]ShardRef
	if err == nil && len(answers) > 1 {
		usage, err = c.usage(ctx)
	}
	for _, e := range registry {
		one, answered := answers[e.Name]
		if !answered {
			continue
		}
		one.name, one.draining, one.shards = e.Name, e.Draining, len(usage[e.Name])
		for _, ref := range usage[e.Name] {
			if ref.Cluster == c.name {
				one.own++
			}
		}
		all = append(all, one)
	}
	return all, err
}

// chooseEtcd decides where a shard lives. placed is its stored placement, and wanted the caller's choice. Both may be "".
func chooseEtcd(all []candidate, placed, wanted string) (string, error) {
	first := func(match func(candidate) bool) string {
		if i := slices.IndexFunc(all, match); i >= 0 {
			return all[i].name
		}
		return ""
	}
	if is := cmp.Or(first(func(c candidate) bool { return c.hasLog }), placed, first(func(c candidate) bool { return c.hasKeys })); is != "" {
		return keepIn(is, wanted)
	}
	open := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return c.draining || wanted != "" && c.name != wanted })
	switch {
	case len(open) > 0:
		return slices.MinFunc(open, func(a, b candidate) int { return cmp.Or(a.shards-b.shards, a.own-b.own) }).name, nil
	case wanted != "":
		return "", fmt.Errorf("%w: etcd cluster %s is draining or does not answer", ErrNotPlaced, wanted)
	}
	return "", fmt.Errorf("%w: every etcd cluster is draining or does not answer", ErrNotPlaced)
}

// keepIn is the placement of a shard that has an etcd already.
func keepIn(etcd, wanted string) (string, error) {
	if wanted != "" && wanted != etcd {
		return "", fmt.Errorf("%w in etcd cluster %q: it lives in %s. To move its keys, add a shard there and reshard", ErrNotPlaced, wanted, etcd)
	}
	return etcd, nil
}
