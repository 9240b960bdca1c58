package etcdfence

import (
	"cmp"
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// listing is all keys under a prefix at one revision.
type listing struct {
	kvs []*mvccpb.KeyValue
	rev int64
}

// fingerprint identifies a listing by its size and its newest key. Any later put makes a newer key, and deletions
// alone reduce the size. The zero value matches nothing.
//
// A view is read again after every few seconds of silence. For folders with a key per shard or node, the
// fingerprint keeps that traffic from growing with the cluster. A view must drop it when it applies an event,
// because a watch can have skipped others if etcd was restored.
type fingerprint struct {
	keys   int64
	newest *mvccpb.KeyValue
	rev    int64
}

func (l listing) fingerprint() fingerprint {
	if len(l.kvs) == 0 {
		return fingerprint{}
	}
	newest := slices.MaxFunc(l.kvs, func(a, b *mvccpb.KeyValue) int { return cmp.Compare(a.ModRevision, b.ModRevision) })
	return fingerprint{keys: int64(len(l.kvs)), newest: newest, rev: l.rev}
}

// listIfChanged reads the keys under a prefix linearizably, trying until ctx ends. If they still match known, it
// returns only the revision.
func (c *conn) listIfChanged(ctx context.Context, prefix string, known fingerprint) (l listing, changed bool, err error) {
	if known.newest != nil {
		key, modified := string(known.newest.Key), known.newest.ModRevision
		resp, err := c.readIf(ctx, []clientv3.Cmp{
			clientv3.Compare(clientv3.ModRevision(prefix), "<", modified+1).WithPrefix(),
			// A restored etcd reuses revisions.
			clientv3.Compare(clientv3.ModRevision(key), "=", modified),
			clientv3.Compare(clientv3.Value(key), "=", string(known.newest.Value)),
		}, clientv3.OpGet(prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()))
		if err != nil {
			return listing{}, false, err
		}
		if resp.Succeeded && resp.Header.Revision >= known.rev && resp.Responses[0].GetResponseRange().Count == known.keys {
			return listing{rev: resp.Header.Revision}, false, nil
		}
	}
	resp, err := c.read(ctx, clientv3.OpGet(prefix, clientv3.WithPrefix()))
	if err != nil {
		return listing{}, false, err
	}
	return listing{kvs: resp.Responses[0].GetResponseRange().Kvs, rev: resp.Header.Revision}, true, nil
}
