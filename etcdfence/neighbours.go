package etcdfence

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// oldestEtcd is the first version that is fit for use: with an older one, a member that is no longer
// etcd's leader ends leases that were renewed at its successor.
var oldestEtcd = [3]int{3, 5, 13}

// tooOld reports whether an etcd is older than oldestEtcd. What is no version is not.
func tooOld(version string) bool {
	var v [3]int
	if n, _ := fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]); n < len(v) {
		return false
	}
	for i := range v {
		if v[i] != oldestEtcd[i] {
			return v[i] < oldestEtcd[i]
		}
	}
	return false
}

// Concerns says what about an etcd is not as it should be for Redoubt, for people: its version, and
// others who use it. An error is that it did not answer.
func (c *Cluster) Concerns(ctx context.Context) (all []string, err error) { return c.concerns(ctx) }

// Concerns is that of Cluster, for the shard's own etcd.
func (s *Shard) Concerns(ctx context.Context) (all []string, err error) { return s.concerns(ctx) }

func (c *conn) concerns(ctx context.Context) (all []string, err error) {
	members, err := c.statuses(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if tooOld(m.Version) {
			all = append(all, fmt.Sprintf("a member of etcd has version %s: upgrade it to %d.%d.%d or later", m.Version, oldestEtcd[0], oldestEtcd[1], oldestEtcd[2]))
		}
	}
	var gets []clientv3.Op
	from := "\x00"
	for _, prefix := range etcdkeys.Roots() {
		gets = append(gets, clientv3.OpGet(from, clientv3.WithRange(prefix), clientv3.WithCountOnly()))
		from = clientv3.GetPrefixRangeEnd(prefix)
	}
	gets = append(gets, clientv3.OpGet(from, clientv3.WithFromKey(), clientv3.WithCountOnly()))
	resp, err := c.read(ctx, gets...)
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return all, nil // held to its own cluster, as it should be
	}
	if err != nil {
		return all, err
	}
	var foreign int64
	for _, r := range resp.Responses {
		foreign += r.GetResponseRange().Count
	}
	if foreign > 0 {
		all = append(all, fmt.Sprintf("etcd holds %d keys of other programs: Redoubt's compaction also discards their history, and they share its quota; give Redoubt a dedicated etcd", foreign))
	}
	return all, nil
}
