package roster

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const heartbeatKey = etcdkeys.ServerHeartbeat

// RecordHeartbeat notes that the bucket has a heartbeat of a time or later, so that an older copy of it can be recognized.
func RecordHeartbeat(ctx context.Context, etcd clientv3.KV, at time.Time) error {
	_, err := etcd.Put(ctx, heartbeatKey, at.UTC().Format(time.RFC3339Nano))
	return err
}

// LastHeartbeat returns the time of the last RecordHeartbeat, or zero.
func LastHeartbeat(ctx context.Context, etcd clientv3.KV) (time.Time, error) {
	r, err := etcd.Get(ctx, heartbeatKey)
	if err != nil || len(r.Kvs) == 0 {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339Nano, string(r.Kvs[0].Value))
}
