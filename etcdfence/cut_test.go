package etcdfence

import (
	"context"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// betweenRequests calls a function after each request.
type betweenRequests struct {
	clientv3.KV
	after func()
}

func (kv betweenRequests) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	defer kv.after()
	return kv.KV.Do(ctx, op)
}

func TestCutOf500ShardsIsAtOneRevisionDespiteCompaction(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		const shards, last = 500, 499
		_, err := e.open().CreateTopology(e.ctx(), shards)
		e.ok(err)
		for _, shard := range []int{0, last} {
			e.ok(Open(e.cli, e.cluster, shard, e.opts).Initialize(e.ctx(), Sealed{Seq: 10}))
		}
		// Between any two requests both logs grow by one entry. Once, the history is compacted too.
		tail := uint64(10)
		cli := clientv3.NewCtxClient(t.Context())
		cli.KV = betweenRequests{e.cli.KV, func() {
			tail++
			for _, shard := range []int{0, last} {
				k := newKeys(e.cluster, shard)
				resp, err := e.cli.Put(e.ctx(), k.entry(tail), "")
				if e.ok(err); tail == 13 && shard == last {
					_, err = e.cli.Compact(e.ctx(), resp.Header.Revision)
					e.ok(err)
				}
			}
		}}
		cut, err := OpenCluster(cli, e.cluster, e.opts).Cut(e.ctx())
		e.ok(err)
		if len(cut.Topology.Shards) != shards || len(cut.Tails) != 2 || cut.Tails[0] != 14 || cut.Tails[last] != 14 {
			t.Errorf("the tails are %v, want 14 twice", cut.Tails)
		}
	})
}
