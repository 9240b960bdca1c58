package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

const (
	// cutBatch is the number of shards per transaction. Each takes two of the 128 operations that etcd allows by default.
	cutBatch = 64
	// cutTries bounds how often Cut starts again.
	cutTries = 10
)

// errUnsettled reports that a log outside main has grown while a cut was read.
var errUnsettled = errors.New("the primaries did not pause their appends in time")

// Cut is the shards of a cluster and the ends of their logs at one instant. It is consistent: if it includes a write,
// it includes every write to any shard that was acknowledged before that one was sent.
type Cut struct {
	Revision int64          // of main
	Topology *Topology      // nil: the cluster is not sharded
	Tails    map[int]uint64 // the last committed entry of each member that has a log
}

// Cut reads the present cut linearizably, trying until ctx ends.
//
// It reads main at one revision, and the other etcd clusters before and after that. Logs only grow, so if both reads
// are equal, they held at that revision too. If they differ, it pauses the appends outside main and repeats the reads.
func (c *Cluster) Cut(ctx context.Context) (*Cut, error) {
	r := cutReader{c: c}
	cut, err := r.read(ctx)
	for try, limit := 1, firstPause; try < cutTries && (errors.Is(err, errUnsettled) || errors.Is(err, rpctypes.ErrCompacted)); try++ {
		if try == 1 || len(r.etcds) == 0 { // the first read had nothing to compare with
			cut, err = r.read(ctx)
		} else {
			cut, err = r.readPaused(ctx, limit)
			limit = min(2*limit, maxPause)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read the ends of all shards' logs: %w", err)
	}
	return cut, nil
}

// cutReader remembers the last read of the etcd clusters other than main.
type cutReader struct {
	c     *Cluster
	etcds []string
	tails map[int]uint64
}

// readPaused repeats read during a pause, until the appends in flight have ended.
func (r *cutReader) readPaused(ctx context.Context, limit time.Duration) (*Cut, error) {
	resume, err := r.c.requestPause(ctx, r.etcds, limit)
	defer resume()
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; {
		if cut, err := r.read(ctx); !errors.Is(err, errUnsettled) || time.Since(began) > limit {
			return cut, err
		}
	}
}

// read fixes a revision of main, and then reads all tails. Error: errUnsettled, unless those outside main are as the
// previous call has found them.
func (r *cutReader) read(ctx context.Context) (*Cut, error) {
	c := r.c
	resp, err := c.read(ctx, clientv3.OpGet(c.folders.topology), clientv3.OpGet(c.folders.placement, clientv3.WithPrefix()))
	if err != nil {
		return nil, err
	}
	cut := &Cut{Revision: resp.Header.Revision}
	if cut.Topology, err = parseTopology(kvOf(resp, 0)); err != nil {
		return nil, err
	}
	placement := parsePlacement(folderOf(c.folders.placement, resp.Responses[1].GetResponseRange().Kvs))
	members := map[string][]int{}
	for _, shard := range cut.Topology.Members() {
		members[placement.Etcd(shard)] = append(members[placement.Etcd(shard)], shard)
	}
	if cut.Tails, err = c.readTails(ctx, c.name, members[etcdset.Main], cut.Revision); err != nil {
		return nil, err
	}
	delete(members, etcdset.Main)
	before := r.tails
	if err := r.readRemote(ctx, members); err != nil {
		return nil, err
	}
	if !maps.Equal(before, r.tails) {
		return nil, fmt.Errorf("etcd clusters %s: %w", strings.Join(r.etcds, ", "), errUnsettled)
	}
	maps.Copy(cut.Tails, r.tails)
	return cut, nil
}

func (r *cutReader) readRemote(ctx context.Context, members map[string][]int) error {
	r.etcds, r.tails = slices.Sorted(maps.Keys(members)), map[int]uint64{}
	parts, err := gather(ctx, r.c, r.etcds, needsAll, func(ctx context.Context, to *conn) (map[int]uint64, error) {
		cli, err := to.connect(ctx)
		if err != nil {
			return nil, err
		}
		return to.readTails(ctx, r.c.name, members[cli.name], 0)
	})
	for _, tails := range parts {
		maps.Copy(r.tails, tails)
	}
	return err
}

// readTails returns the last entry of each shard that has a log, at a revision. With 0, each is read as it is now.
func (c *conn) readTails(ctx context.Context, cluster string, shards []int, revision int64) (map[int]uint64, error) {
	tails, at := map[int]uint64{}, clientv3.WithRev(revision)
	for batch := range slices.Chunk(shards, cutBatch) {
		var gets []clientv3.Op
		for _, shard := range batch {
			k := newKeys(cluster, shard)
			gets = append(gets, clientv3.OpGet(k.sealed, at), clientv3.OpGet(k.log, at, clientv3.WithRange(k.logEnd), clientv3.WithCountOnly()))
		}
		resp, err := c.read(ctx, gets...)
		if err != nil {
			return nil, err
		}
		for i, shard := range batch {
			kv := kvOf(resp, 2*i)
			if kv == nil {
				continue
			}
			sealed, err := parseSealed(kv)
			if err != nil {
				return nil, err
			}
			tails[shard] = sealed.Seq + uint64(resp.Responses[2*i+1].GetResponseRange().GetCount())
		}
	}
	return tails, nil
}
