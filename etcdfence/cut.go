package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// cutBatch is the number of shards per transaction. Each takes two of the 128 operations that etcd allows by default.
	cutBatch = 64
	// cutTries bounds how often Cut starts again because its revision was compacted.
	cutTries = 10
)

// Cut is the shards of a cluster and the ends of their logs at one revision of etcd. It is consistent: if it
// includes a write, it includes every write to any shard that was acknowledged before that one was sent.
type Cut struct {
	Revision int64
	Topology *Topology      // nil: the cluster is not sharded
	Tails    map[int]uint64 // the last committed entry of each member that has a log
}

// Cut reads the present cut linearizably, trying until ctx ends. It holds up no write.
func (c *Cluster) Cut(ctx context.Context) (*Cut, error) {
	for try := 1; ; try++ {
		cut, err := c.readCut(ctx)
		if err == nil {
			return cut, nil
		}
		if try == cutTries || !errors.Is(err, rpctypes.ErrCompacted) {
			return nil, fmt.Errorf("read the ends of all shards' logs: %w", err)
		}
	}
}

// readCut reads the topology, and then the tails as they were at that revision.
func (c *Cluster) readCut(ctx context.Context) (*Cut, error) {
	resp, err := c.read(ctx, clientv3.OpGet(c.folders.topology))
	if err != nil {
		return nil, err
	}
	cut := &Cut{Revision: resp.Header.Revision, Tails: map[int]uint64{}}
	if cut.Topology, err = parseTopology(kvOf(resp, 0)); err != nil {
		return nil, err
	}
	for shards := range slices.Chunk(cut.Topology.Members(), cutBatch) {
		if err := c.readTails(ctx, cut, shards); err != nil {
			return nil, err
		}
	}
	return cut, nil
}

func (c *Cluster) readTails(ctx context.Context, cut *Cut, shards []int) error {
	var gets []clientv3.Op
	at := clientv3.WithRev(cut.Revision)
	for _, shard := range shards {
		k := newKeys(c.name, shard)
		gets = append(gets, clientv3.OpGet(k.sealed, at), clientv3.OpGet(k.log, at, clientv3.WithRange(k.logEnd), clientv3.WithCountOnly()))
	}
	resp, err := c.read(ctx, gets...)
	if err != nil {
		return err
	}
	for i, shard := range shards {
		kv := kvOf(resp, 2*i)
		if kv == nil {
			continue
		}
		sealed, err := parseSealed(kv)
		if err != nil {
			return err
		}
		cut.Tails[shard] = sealed.Seq + uint64(resp.Responses[2*i+1].GetResponseRange().GetCount())
	}
	return nil
}
