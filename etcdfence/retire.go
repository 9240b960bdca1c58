package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// RemoveEtcd takes an etcd cluster out of the registry. Point-in-time recovery and change streams still read the logs
// of the shards that were removed from it, so it first moves their keys to main. It may be repeated after an
// interruption. Errors: etcdset.ErrNotFound, ErrInvalid, and ErrConflict while a shard uses it.
func RemoveEtcd(ctx context.Context, main *clientv3.Client, name string) error {
	if name == etcdset.Main {
		return fmt.Errorf("%w: the main etcd can be drained, but not removed", etcdset.ErrInvalid)
	}
	if _, err := unusedShards(ctx, main, name); err != nil { // so that a refusal changes nothing
		return err
	}
	if err := etcdset.SetDraining(ctx, main, name, true); err != nil {
		return err
	}
	e, err := etcdset.Get(ctx, main, name)
	if err != nil {
		return err
	}
	if !e.Draining {
		return fmt.Errorf("%w: %s was put back into service during its removal", etcdset.ErrConflict, name)
	}
	shards, err := unusedShards(ctx, main, name)
	if err != nil {
		return err
	}
	for _, ref := range shards {
		if err := OpenCluster(main, ref.Cluster, Options{}).moveToMain(ctx, ref.Shard, name); err != nil {
			return fmt.Errorf("move the keys of %v to the main etcd: %w", ref, err)
		}
	}
	return etcdset.Unregister(ctx, main, e)
}

// unusedShards returns the shards that are placed in an etcd, and fails if any of them is in use.
func unusedShards(ctx context.Context, main *clientv3.Client, etcd string) (all []ShardRef, _ error) {
	clusters, err := clusterNames(ctx, main)
	if err != nil {
		return nil, err
	}
	for _, name := range clusters {
		c := OpenCluster(main, name, Options{})
		p, err := c.Placement(ctx)
		if err != nil {
			return nil, err
		}
		for _, shard := range slices.Sorted(maps.Keys(p)) {
			if p[shard] != etcd {
				continue
			}
			ref := ShardRef{name, shard}
			if why, err := Open(main, name, shard, Options{}).use(ctx); err != nil {
				return nil, err
			} else if why != "" {
				return nil, fmt.Errorf("%w: %s has %v, %s", etcdset.ErrConflict, etcd, ref, why)
			}
			all = append(all, ref)
		}
	}
	return all, nil
}

// use says why the shard's keys may still change, or returns "".
func (s *Shard) use(ctx context.Context) (string, error) {
	t, err := s.Topology(ctx)
	if err != nil {
		return "", err
	}
	if t.Has(s.id) {
		return "which is part of that cluster: drain the etcd, and reshard first", nil
	}
	if t == nil {
		if first, err := Open(s.main, s.name, 0, Options{}).State(ctx); err != nil || !first.Initialized {
			return "which is being created", err
		}
	}
	peers, err := s.Peers(ctx)
	if err != nil || len(peers) == 0 {
		return "", err
	}
	return fmt.Sprintf("whose node %s is still running: try again once it has stopped", peers[0].ID), nil
}

// moveToMain copies the keys of a shard that has no nodes, switches its placement, and deletes the originals.
func (c *Cluster) moveToMain(ctx context.Context, shard int, etcd string) error {
	from, k := c.connTo(etcd), newKeys(c.name, shard)
	resp, err := from.read(ctx, clientv3.OpGet(k.shard, clientv3.WithPrefix()), clientv3.OpGet(c.slotsKey(shard)))
	if err != nil {
		return err
	}
	placed := []clientv3.Cmp{clientv3.Compare(clientv3.Value(c.placementKey(shard)), "=", etcd)}
	commit := []clientv3.Op{clientv3.OpPut(c.placementKey(shard), etcdset.Main)}
	if slots := kvOf(resp, 1); slots != nil {
		commit = append(commit, clientv3.OpPut(string(slots.Key), string(slots.Value)))
	}
	_, err = c.guarded(ctx, "delete an earlier copy", placed, clientv3.OpDelete(k.shard, clientv3.WithPrefix()))
	for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
		switch key := string(kv.Key); {
		case err != nil:
		case key == k.leader:
			err = fmt.Errorf("%w: the shard still has a primary", etcdset.ErrConflict)
		case key == k.sealed:
			var sealed Sealed
			sealed, err = parseSealed(kv)
			sealed.EpochBase += resp.Header.Revision // main's revision may be below the shard's epochs
			commit = append(commit, clientv3.OpPut(key, mustJSON(sealed)))
		case kv.Lease == 0:
			_, err = c.guarded(ctx, "copy "+strings.TrimPrefix(key, k.shard), placed, clientv3.OpPut(key, string(kv.Value)))
		}
	}
	if err == nil {
		_, err = c.guarded(ctx, "switch the placement", placed, commit...)
	}
	if errors.Is(err, ErrGuard) { // a response was lost, or another command was faster
		return nil
	}
	if err == nil {
		_, err = from.guarded(ctx, "delete the originals", nil, clientv3.OpDelete(k.shard, clientv3.WithPrefix()), clientv3.OpDelete(c.slotsKey(shard)))
	}
	return err
}

// DeleteRemote deletes the cluster's keys in every etcd but main, trying until ctx ends. It must precede the deletion
// in main, which has the placement. The guards are checked in main. A deletion that is delayed after that check cannot
// hit a later cluster of the same name. Error: ErrGuard.
func (c *Cluster) DeleteRemote(ctx context.Context, guards ...clientv3.Cmp) error {
	p, err := c.Placement(ctx)
	if err != nil {
		return err
	}
	prefix := etcdkeys.Cluster(c.name)
	_, err = gather(ctx, c, p.Etcds()[1:], needsAll, func(ctx context.Context, to *conn) (*clientv3.TxnResponse, error) {
		for {
			before, err := to.read(ctx, clientv3.OpGet(prefix))
			if err == nil {
				_, err = c.guarded(ctx, "delete the cluster's keys", guards, clientv3.OpGet(prefix))
			}
			if err != nil {
				return nil, err
			}
			noNewKey := clientv3.Compare(clientv3.CreateRevision(prefix), "<", before.Header.Revision+1).WithPrefix()
			resp, err := to.guarded(ctx, "delete the cluster's keys", []clientv3.Cmp{noNewKey}, clientv3.OpDelete(prefix, clientv3.WithPrefix()))
			if !errors.Is(err, ErrGuard) {
				return resp, err
			}
		}
	})
	return err
}
