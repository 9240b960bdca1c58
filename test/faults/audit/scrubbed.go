package audit

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// Scrubbed waits until a shard has completed a scrub by itself. It fails if one has ever found damage in any shard.
func Scrubbed(ctx context.Context, etcd clientv3.KV, cluster string) error {
	for {
		records, err := scrub.Read(ctx, etcd, cluster)
		completed := false
		for n, s := range records.Shards {
			if completed = completed || !s.Verified.IsZero(); s.Found > 0 {
				return fmt.Errorf("scrubbing has found damage in shard %d: %+v", n, s)
			}
		}
		if completed {
			return nil
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return fmt.Errorf("no scrub has completed: %+v (%v)", records, err)
		}
	}
}
