// Package etcdlist reads the keys under a prefix repeatedly and linearizably, but transfers only those that have changed.
// etcd still scans them all.
//
// A read names a witness, one of the newest keys of the previous listing. If that still has its revision and value,
// etcd's history is taken to be the same up to there, and only later puts are requested. A revision alone would not do,
// because a restored etcd reuses revisions. A deletion shows in the number of keys, and causes a full read.
package etcdlist

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Reader commits a read-only transaction.
type Reader func(ctx context.Context, conditions []clientv3.Cmp, gets ...clientv3.Op) (*clientv3.TxnResponse, error)

// Listing is all keys under a prefix at one revision. It must not be changed. The zero value has not been read.
type Listing struct {
	KVs      []*mvccpb.KeyValue // sorted by key
	Revision int64

	clusterID, raftTerm uint64
}

// witnessStep is how many times further back the next witness is, after one that has changed.
const witnessStep = 8

// Refresh returns the current listing of the same prefix. If changed is false, its keys and values are those of l.
func (l Listing) Refresh(ctx context.Context, read Reader, prefix string) (_ Listing, changed bool, _ error) {
	newestFirst := slices.SortedFunc(slices.Values(l.KVs), func(a, b *mvccpb.KeyValue) int { return cmp.Compare(b.ModRevision, a.ModRevision) })
	for depth := 1; depth < len(newestFirst); depth *= witnessStep {
		witness := newestFirst[depth-1]
		resp, err := read(ctx, []clientv3.Cmp{
			clientv3.Compare(clientv3.ModRevision(string(witness.Key)), "=", witness.ModRevision),
			clientv3.Compare(clientv3.Value(string(witness.Key)), "=", string(witness.Value)),
		}, clientv3.OpGet(prefix, clientv3.WithPrefix(), clientv3.WithMinModRev(witness.ModRevision+1)))
		if err != nil {
			return Listing{}, false, err
		}
		if l.mayHaveRestarted(resp.Header) {
			break
		}
		if !resp.Succeeded {
			continue
		}
		later := resp.Responses[0].GetResponseRange()
		if all := l.merge(witness.ModRevision, later.Kvs); int64(len(all)) == later.Count { // Count ignores the filter
			return newListing(all, resp.Header), !slices.Equal(all, l.KVs), nil
		}
		break
	}
	resp, err := read(ctx, nil, clientv3.OpGet(prefix, clientv3.WithPrefix()))
	if err != nil {
		return Listing{}, false, err
	}
	return newListing(resp.Responses[0].GetResponseRange().Kvs, resp.Header), true, nil
}

func newListing(kvs []*mvccpb.KeyValue, h *pb.ResponseHeader) Listing {
	return Listing{KVs: kvs, Revision: h.Revision, clusterID: h.ClusterId, raftTerm: h.RaftTerm}
}

// mayHaveRestarted reports signs of a restore, which can bring back one key and so hide the deletion of another.
func (l Listing) mayHaveRestarted(h *pb.ResponseHeader) bool {
	return h.Revision < l.Revision || h.ClusterId != l.clusterID || h.RaftTerm != l.raftTerm
}

// merge combines the keys that were last put up to a revision with the sorted ones that were put later.
func (l Listing) merge(revision int64, later []*mvccpb.KeyValue) []*mvccpb.KeyValue {
	all := make([]*mvccpb.KeyValue, 0, len(l.KVs)+len(later))
	for _, kv := range l.KVs {
		for ; len(later) > 0 && bytes.Compare(later[0].Key, kv.Key) < 0; later = later[1:] {
			all = append(all, later[0])
		}
		if kv.ModRevision <= revision && (len(later) == 0 || !bytes.Equal(later[0].Key, kv.Key)) {
			all = append(all, kv)
		}
	}
	return append(all, later...)
}
