package store

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// pinsPrefix has a second record of each pin, because an older control plane drops the upgrade policy whenever it
// writes a cluster. The value is the cluster's time of creation, since such a control plane never deletes the key.
const pinsPrefix = root + "pins/"

// recordPin is the clusters' kind.alongside.
func recordPin(was, is *wire.Resource[spec.Cluster]) []clientv3.Op {
	switch {
	case is != nil && is.Spec.UpgradePolicy == spec.UpgradePinned:
		return []clientv3.Op{put(pinsPrefix+is.Spec.Name, is.Created)}
	case was != nil && (is == nil || is.Spec.UpgradePolicy != was.Spec.UpgradePolicy):
		return []clientv3.Op{clientv3.OpDelete(pinsPrefix + was.Spec.Name)}
	}
	return nil
}

// RestorePins sets the pins that an older control plane has dropped, both in clusters and in etcd.
func (s *Store) RestorePins(ctx context.Context, clusters []wire.Resource[spec.Cluster]) error {
	resp, err := s.etcd.Get(ctx, pinsPrefix, clientv3.WithPrefix())
	if err != nil {
		return fmt.Errorf("read the pins: %w", err)
	}
	pins := map[string]time.Time{}
	for _, kv := range resp.Kvs {
		var created time.Time
		if err := json.Unmarshal(kv.Value, &created); err != nil {
			return fmt.Errorf("read %s: %w", kv.Key, err)
		}
		pins[string(kv.Key)] = created
	}
	for i := range clusters {
		c := &clusters[i]
		if c.Spec.UpgradePolicy != "" || !pins[pinsPrefix+c.Spec.Name].Equal(c.Created) {
			continue
		}
		c.Spec.UpgradePolicy = spec.UpgradePinned
		if err := s.storePin(ctx, c); err != nil {
			return fmt.Errorf("restore the pin of cluster %s: %w", c.Spec.Name, err)
		}
	}
	return nil
}

// storePin leaves a cluster that has changed meanwhile to the next RestorePins.
func (s *Store) storePin(ctx context.Context, c *wire.Resource[spec.Cluster]) error {
	name := c.Spec.Name
	stored, mod, err := s.Clusters.get(ctx, name)
	if err != nil || stored.Version != c.Version || !stored.Created.Equal(c.Created) {
		return err
	}
	stored.Spec.UpgradePolicy = spec.UpgradePinned
	_, err = s.etcd.Txn(ctx).If(unchanged(s.Clusters.key(name), mod)).Then(s.Clusters.put(name, stored)).Commit()
	return err
}
