package operator

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/test/faults/audit"
)

const memoryCheck check = "verification of memory completes, and raises no alarm"

// checkMemory requires a completed background verification of shop in both regions, and no alarm in any cluster.
func (w *world) checkMemory() {
	for _, r := range []*region{w.east, w.west} {
		w.await(memoryCheck, "shop is verified in "+r.name, func(ctx context.Context) error {
			records, err := r.verifications(ctx)
			if err != nil {
				return err
			}
			for shard, record := range records {
				if err := audit.NoAlarm(record); err != nil {
					w.violate(memoryCheck, "%s in %s: %v", shard, r.name, err)
				}
			}
			if shop := records["/redoubt/shop/shards/0000"]; shop.Rounds == 0 {
				return fmt.Errorf("no round has completed: %q", shop.Void)
			}
			return nil
		})
	}
}

// verifyNow runs the command as an operator would, on a busy cluster and on its standby.
func (w *world) verifyNow() {
	w.plainly(w.east.reachable(), "verify --only memory --cluster shop")
	w.plainly(w.west.reachable(), "verify --only memory --cluster shop")
}

// verifications returns the records in the region's etcd, by the prefix of their shards.
func (r *region) verifications(ctx context.Context) (map[string]verdict.Record, error) {
	m := r.reachable()
	saved, err := m.Dir.Load()
	if err != nil {
		return nil, err
	}
	etcd, err := member.Dial(m.Dir, saved.Self.ClientURL())
	if err != nil {
		return nil, err
	}
	defer etcd.Close()
	all, err := etcd.Get(ctx, "/redoubt/", clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	records := map[string]verdict.Record{}
	for _, kv := range all.Kvs {
		if shard, ok := strings.CutSuffix(string(kv.Key), "/verify/record"); ok {
			records[shard] = verdict.Parse(kv.Value)
		}
	}
	return records, nil
}
