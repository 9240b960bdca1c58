package etcdfence

import (
	"github.com/redoubtdb/redoubt/internal/broken"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// appendTxn is the transaction for a request under the leader key created at createRev. afterPiece is the key of
// the piece that must exist; "": none.
func (k *keys) appendTxn(r appendRequest, createRev int64, put clientv3.Op, afterPiece string) clientv3.Op {
	if broken.Is(broken.PlainAppend) {
		return clientv3.OpTxn(nil, []clientv3.Op{put}, nil)
	}

	key := k.entry(r.at.Seq)
	cmps := append(make([]clientv3.Cmp, 0, 6),
		// The fence: a deposed primary's leader key is gone, and its successor's has another revision.
		k.isLeader(createRev),
		// The seq is free, so a repeated request overwrites nothing.
		clientv3.Compare(clientv3.CreateRevision(key), "=", 0),
		// Nothing was trimmed since. Otherwise a delayed request could find its seq free again, and resurrect the entry.
		clientv3.Compare(clientv3.ModRevision(k.sealed), "=", r.sealed.rev))

	// The entry continues the one before it, so the log has no hole even if requests overtake each other.
	switch before := r.at.Seq - 1; {
	case before <= r.sealed.Seq: // the predecessor has left the head
	case r.early && broken.Is(broken.UnorderedAppend):
	case r.predecessor == "" || broken.Is(broken.AnyPredecessor):
		cmps = append(cmps, k.isThere(before))
	default: // etcd cannot compare a prefix, but it can compare the order. Both fail if the key is absent.
		value := clientv3.Value(k.entry(before))
		cmps = append(cmps, clientv3.Compare(value, ">", r.predecessor), clientv3.Compare(value, "<", clientv3.GetPrefixRangeEnd(r.predecessor)))
	}
	if afterPiece != "" {
		cmps = append(cmps, clientv3.Compare(clientv3.CreateRevision(afterPiece), ">", 0))
	}

	// If a comparison fails, the reads tell which one, and what became of an earlier attempt.
	return clientv3.OpTxn(cmps,
		[]clientv3.Op{put},
		[]clientv3.Op{clientv3.OpGet(k.leader), clientv3.OpGet(key), clientv3.OpGet(k.sealed)})
}

// isLeader compares that the leader key is the one created at createRev.
func (k *keys) isLeader(createRev int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(k.leader), "=", createRev)
}

// isThere compares that the head has an entry.
func (k *keys) isThere(seq uint64) clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(k.entry(seq)), ">", 0)
}

// appendAnswer decodes the response to an appendTxn.
func (s *Shard) appendAnswer(resp *clientv3.TxnResponse) (a appendAnswer, err error) {
	a.succeeded = resp.Succeeded
	if a.succeeded {
		return a, nil
	}
	if kv := kvOf(resp, 0); kv != nil {
		a.leaderRev = kv.CreateRevision
	}
	if kv := kvOf(resp, 1); kv != nil {
		if a.entry, err = s.header(kv); err != nil {
			return a, err
		}
	}
	a.sealed, _, err = s.pointers(kvOf(resp, 2), nil)
	return a, err
}
