package etcdfence

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Claim is what the shard's owner key says: by which id this etcd owns the
// shard's objects. This package keeps it and does not read it.
type Claim struct {
	Value string // "": none was made yet
	Rev   int64  // ModRevision of the key, 0 for none
}

// Claim reads the owner key, trying until ctx ends.
func (s *Shard) Claim(ctx context.Context) (Claim, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.owner))
	if err != nil {
		return Claim{}, fmt.Errorf("read the owner key: %w", err)
	}
	return claimOf(resp), nil
}

// SetClaim writes the owner key if it still is as known, and returns what is there
// now: another value than the one given when somebody else was first.
func (s *Shard) SetClaim(ctx context.Context, known Claim, value string) (Claim, error) {
	txn := clientv3.OpTxn(
		[]clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(s.k.owner), "=", known.Rev)},
		[]clientv3.Op{clientv3.OpPut(s.k.owner, value), clientv3.OpGet(s.k.owner)},
		[]clientv3.Op{clientv3.OpGet(s.k.owner)})
	var resp *clientv3.TxnResponse
	err := s.retry(ctx, "write the owner key", func() (err error) {
		resp, err = s.do(ctx, "put", requestTimeout, txn)
		return err
	})
	if err != nil {
		return Claim{}, fmt.Errorf("write the owner key: %w", err)
	}
	return claimOf(resp), nil
}

// claimOf is the last get's answer.
func claimOf(resp *clientv3.TxnResponse) Claim {
	kv := kvOf(resp, len(resp.Responses)-1)
	if kv == nil {
		return Claim{}
	}
	return Claim{Value: string(kv.Value), Rev: kv.ModRevision}
}

// Endpoints are the URLs that the shard's etcd is reached at; none when it is of
// this process.
func (s *Shard) Endpoints() []string { return s.lastClient().Endpoints() }
