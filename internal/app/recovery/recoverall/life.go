package recoverall

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/internal/app/recovery"
)

// CheckDown watches the logs that some clusters of a plan would take over. It needs no etcd and changes nothing, so a caller
// that replaces etcd calls it first. Error: recovery.ErrAlive.
func (in Installation) CheckDown(ctx context.Context, clusters []Cluster) error {
	var watches []*recovery.Watch
	for _, c := range clusters {
		if c.mirror || c.record.Deleting { // a mirror grows by copies, and its recovery leaves the source alone
			continue
		}
		opened, err := in.Open(ctx, c.Name, c.record.EncryptionKeys)
		if err != nil {
			return c.failure(err)
		}
		for _, s := range c.Shards {
			if s.Owner != nil && s.Owner.EtcdName != "" && !slices.Contains(in.LostEtcds, s.Owner.EtcdName) {
				continue // it may keep its own etcd
			}
			w, err := opened.Watch(ctx, s.Shard)
			if err != nil {
				return c.failure(err)
			}
			watches = append(watches, w)
		}
	}
	in.Step("checking that no cluster is still writing")
	return recovery.Observe(ctx, watches, recovery.SealsWithin)
}
