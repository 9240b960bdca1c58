package pairstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
)

const reportKey = bucketkeys.PairReport

// PutReport replaces the region's report.
func (b *Bucket) PutReport(ctx context.Context, r *fitness.Report) error {
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	b.mu.Lock()
	if b.report == nil {
		b.report = rolling.NewWriter(b.store, reportKey, rolling.Options{Metadata: map[string]string{"kind": "pair"}, CountEvery: 10 * time.Minute})
	}
	b.mu.Unlock()
	return b.report.Write(ctx, body)
}

// Report returns the report of the region with an ID, or nil.
func (b *Bucket) Report(ctx context.Context, region string) (*fitness.Report, error) {
	return b.PollReport(ctx, region, new(rolling.Poller))
}

// PollReport is Report with fewer requests, for a caller that accepts the Poller's delay.
func (b *Bucket) PollReport(ctx context.Context, region string, p *rolling.Poller) (*fitness.Report, error) {
	body, err := p.Read(ctx, b.store, reportKey)
	if errors.Is(err, s3segments.ErrNotFound) {
		return nil, nil
	}
	return decodeReport(body, region), err
}

// decodeReport treats a damaged report as a missing one, because the next one replaces it.
func decodeReport(body []byte, region string) *fitness.Report {
	r := new(fitness.Report)
	if json.Unmarshal(body, r) != nil || r.Region != region {
		return nil
	}
	return r
}

func reportEtcdKey(cluster string, own *pairing.Record, region string) string {
	if region == own.Region {
		return etcdkeys.Cluster(cluster) + etcdkeys.Fitness + "own"
	}
	return etcdkeys.Cluster(cluster) + etcdkeys.Fitness + "peer"
}

// PublishReport copies either region's report to the etcd of own, unless the cluster was deleted.
func PublishReport(ctx context.Context, etcd clientv3.KV, cluster string, own *pairing.Record, r *fitness.Report) error {
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return putIfPaired(ctx, etcd, cluster, reportEtcdKey(cluster, own, r.Region), string(value))
}

func putIfPaired(ctx context.Context, etcd clientv3.KV, cluster, key, value string) error {
	_, err := etcd.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(etcdKey(cluster)), ">", 0)).Then(clientv3.OpPut(key, value)).Commit()
	return err
}

// PublishedReport reads the copy of a region's report in the etcd of own. It is nil if there is none.
func PublishedReport(ctx context.Context, etcd clientv3.KV, cluster string, own *pairing.Record, region string) (*fitness.Report, error) {
	resp, err := etcd.Get(ctx, reportEtcdKey(cluster, own, region))
	if err != nil || len(resp.Kvs) == 0 {
		return nil, err
	}
	return decodeReport(resp.Kvs[0].Value, region), nil
}

// Findings checks the reports in either region's etcd. There are none without a standby, or while the roles are changing.
func Findings(ctx context.Context, etcd clientv3.KV, cluster string) (fitness.Findings, error) {
	own, _, err := Published(ctx, etcd, cluster)
	if err != nil || !own.HasStandby() {
		return nil, err
	}
	ours, oursErr := PublishedReport(ctx, etcd, cluster, own, own.Region)
	theirs, err := PublishedReport(ctx, etcd, cluster, own, own.Peer)
	if err = errors.Join(oursErr, err); err != nil {
		return nil, fmt.Errorf("read the regions' reports: %w", err)
	}
	source, standby := ours, theirs
	if own.Role() == pairing.RoleStandby {
		source, standby = theirs, ours
	}
	return append(fitness.CheckRelease(theirs), fitness.Check(source, standby, time.Now())...), nil
}

func keyErrorKey(cluster string, shard int) string {
	return etcdkeys.Cluster(cluster) + etcdkeys.Fitness + fmt.Sprintf("key-errors/%04d", shard)
}

// SetKeyError records why a standby's node exits without its data key. A nil cause deletes the record.
func SetKeyError(ctx context.Context, etcd clientv3.KV, cluster string, shard int, cause error) error {
	if cause != nil {
		return putIfPaired(ctx, etcd, cluster, keyErrorKey(cluster, shard), cause.Error())
	}
	_, err := etcd.Delete(ctx, keyErrorKey(cluster, shard))
	return err
}

// KeyError returns what SetKeyError has recorded, or "".
func KeyError(ctx context.Context, etcd clientv3.KV, cluster string, shard int) (string, error) {
	resp, err := etcd.Get(ctx, keyErrorKey(cluster, shard))
	if err != nil || len(resp.Kvs) == 0 {
		return "", err
	}
	return string(resp.Kvs[0].Value), nil
}

// KeyRefusal says why a shard must not wrap a data key with a master key, which would stop the standby; "" if it may.
func KeyRefusal(ctx context.Context, etcd clientv3.KV, cluster string, shard int, masterKey string) (string, error) {
	own, _, err := Published(ctx, etcd, cluster)
	if err != nil {
		return "", err
	}
	if !own.OwnsLog() || own.Role() == pairing.RoleNone {
		return "", nil
	}
	theirs, err := PublishedReport(ctx, etcd, cluster, own, own.Peer)
	if err != nil {
		return "", err
	}
	ours := &fitness.Report{Shards: []fitness.Shard{{Number: shard, Nodes: []fitness.Node{{MasterKey: masterKey}}}}}
	return fitness.Check(ours, theirs, time.Now()).Blocking(fitness.RotateKey), nil
}
