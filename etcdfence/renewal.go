package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// renewal is what a primary writes down each time it renews its lease. The key is on
// no lease: how long it has stood still tells who comes next how long the primary may
// still answer, whatever became of the lease.
type renewal struct {
	NodeID  string `json:"node_id"`
	Address string `json:"address"`
	Lease   int64  `json:"lease"`          // the term's first
	TTL     int64  `json:"ttl"`            // of the lease, in seconds
	Over    bool   `json:"over,omitempty"` // the term has ended: the node answers no more

	HeadStart bool `json:"head_start,omitempty"` // only with Over; see Term.AskForHeadStart
}

func newRenewal(c Candidate, l lease) renewal {
	return renewal{NodeID: c.NodeID, Address: c.Address, Lease: int64(l.id), TTL: int64(l.ttl / time.Second)}
}

// signed is the last of a term's renewals.
func (r renewal) signed() renewal { r.Over = true; return r }

// parseRenewal decodes the renewal key; nil: there is none.
func parseRenewal(kv *mvccpb.KeyValue) (r renewal, err error) {
	if kv == nil {
		return r, nil
	}
	if err := json.Unmarshal(kv.Value, &r); err != nil {
		return r, fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
	}
	return r, nil
}

// errDeposed: the leader key is not the term's any more, though its lease may be.
var errDeposed = errors.New("the leader key no longer exists")

// writeRenewal records the renewal, once, and moves the leader key to a new lease if there is one. An etcd
// without space takes no writes, but it deletes: then the key's absence says that the primary lives by its lease.
func (k *keeper) writeRenewal(ctx context.Context) (answer, error) {
	t, keys := k.t, k.t.s.k
	do := func(ops ...clientv3.Op) (*clientv3.TxnResponse, error) {
		return t.s.do(ctx, "put", renewTimeout(k.lease.ttl), clientv3.OpTxn([]clientv3.Cmp{t.isLeader()}, ops, nil))
	}
	ops := []clientv3.Op{clientv3.OpPut(keys.renewed, mustJSON(t.renewal))}
	if k.leaving != 0 {
		// The comparison makes a delayed duplicate harmless after a later move.
		for _, key := range []string{keys.leader, keys.primary} {
			ops = append(ops, clientv3.OpTxn(
				[]clientv3.Cmp{clientv3.Compare(clientv3.LeaseValue(key), "=", k.leaving)},
				[]clientv3.Op{clientv3.OpPut(key, "", clientv3.WithIgnoreValue(), clientv3.WithLease(k.lease.id))}, nil))
		}
	}
	resp, err := do(ops...)
	if errors.Is(err, rpctypes.ErrNoSpace) && k.leaving == 0 {
		resp, err = do(clientv3.OpDelete(keys.renewed))
	}
	switch {
	case err != nil:
		return answer{}, fmt.Errorf("write renewal: %w", err)
	case !resp.Succeeded:
		return answer{}, errDeposed
	}
	t.saw(resp.Header.Revision)
	return answer{raftTerm: resp.Header.RaftTerm}, nil
}

// endPause is the longest wait between two attempts to end a term. When etcd has a leader
// again after a time without, it counts all leases anew: who waits for the shard waits
// for this request, or for a whole lease more.
const endPause = 100 * time.Millisecond

// endTerm takes the leader key away and signs that its node answers no more, so that
// another may at once, trying until ctx ends. r is the term's renewal. What the lease
// holds is gone then; it ends by itself.
func (s *Shard) endTerm(ctx context.Context, id clientv3.LeaseID, r renewal) error {
	sign := clientv3.OpPut(s.k.renewed, mustJSON(r.signed()))
	r.HeadStart = false // as it was written during the term
	txn := clientv3.OpTxn(
		[]clientv3.Cmp{clientv3.Compare(clientv3.LeaseValue(s.k.leader), "=", id)},
		[]clientv3.Op{sign, clientv3.OpDelete(s.k.leader), clientv3.OpDelete(s.k.primary), clientv3.OpDelete(s.k.handover)},
		// etcd may have ended the lease before its time, and nobody has led since.
		[]clientv3.Op{clientv3.OpTxn(
			[]clientv3.Cmp{clientv3.Compare(clientv3.Value(s.k.renewed), "=", mustJSON(r))},
			[]clientv3.Op{sign}, nil)})
	full := false
	err := s.retryAfter(ctx, backoff.Backoff{Most: endPause}, "end term", func() error {
		_, err := s.do(ctx, "revoke", attemptTimeout(s.o.LeaseTTL), txn)
		full = errors.Is(err, rpctypes.ErrNoSpace)
		if full {
			return nil
		}
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("end term: %w", err)
	case full:
		return s.revoke(ctx, id) // unsigned: who comes next waits
	}
	return nil
}
