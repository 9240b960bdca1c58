package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Primary is the value of primaries/<nnnn>. That key mirrors the shard's leader key in a folder that holds no log,
// so that one watch follows the primaries of all shards. It is on the leader key's lease and is deleted with it.
type Primary struct {
	NodeID string `json:"node_id"`
	Epoch  int64  `json:"epoch"`
}

// Announce tells the other shards that this term serves its shard. It tries until ctx or the term ends.
func (t *Term) Announce(ctx context.Context) error {
	ctx, release := t.bind(ctx)
	defer release()
	s := t.s
	value := mustJSON(Primary{NodeID: t.renewal.NodeID, Epoch: t.epoch})
	lease := t.lease.id
	for {
		var resp *clientv3.TxnResponse
		err := s.retry(ctx, "announce the primary", func() (err error) {
			resp, err = s.do(ctx, "put", t.attemptTimeout(), clientv3.OpTxn(
				[]clientv3.Cmp{t.isLeader(), clientv3.Compare(clientv3.LeaseValue(s.k.leader), "=", lease)},
				[]clientv3.Op{clientv3.OpPut(s.k.primary, value, clientv3.WithLease(lease))},
				[]clientv3.Op{clientv3.OpGet(s.k.leader)}))
			return err
		})
		switch {
		case err != nil:
			return fmt.Errorf("announce the primary: %w", errors.Join(err, t.Err()))
		case resp.Succeeded:
			return nil
		case !t.leads(kvOf(resp, 0)):
			return t.fenced("primary not announced, leader key changed")
		}
		lease = clientv3.LeaseID(kvOf(resp, 0).Lease) // the leader key has moved to a new lease
	}
}

// WatchPrimaries calls fn with the announced primary of each shard that has one, by shard number, now and after each
// change, until ctx ends. It survives etcd outages. fn may keep the map.
func (c *Cluster) WatchPrimaries(ctx context.Context, fn func(map[int]Primary)) error {
	return c.watchMergedFolder(ctx, c.folders.primaries, func(values map[string]string) {
		all := make(map[int]Primary, len(values))
		for name, value := range values {
			var p Primary
			shard, err := strconv.Atoi(name)
			if err = errors.Join(err, json.Unmarshal([]byte(value), &p)); err != nil {
				c.log.Error("ignoring a corrupt key in etcd", "key", c.folders.primaries+name, "err", err)
				continue
			}
			all[shard] = p
		}
		fn(all)
	})
}
