package token

import (
	"context"
	"encoding/json"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
)

const (
	// renewEvery limits how often the use of a token is written to etcd.
	renewEvery = time.Hour
	// renewTimeout limits how long that write may delay a request.
	renewTimeout = 2 * time.Second
)

// renew moves the expiry of a sliding token that has just been used; kv is the record as it was read.
//
// The expiry is stored as an ordinary one, so an older control plane enforces it too. The write compares the
// revision, or it would bring back a token that was revoked in the meantime. A failure is ignored: the token is
// valid, and its next use tries again.
func (s *Store) renew(ctx context.Context, r *record, kv *mvccpb.KeyValue) {
	next := *r
	next.Expires = s.now().Add(wire.TokenLifetime).UTC().Truncate(time.Second)
	if !r.Sliding || next.Expires.Sub(r.Expires) < renewEvery {
		return
	}
	b, err := json.Marshal(next)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	resp, err := s.etcd.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(string(kv.Key)), "=", kv.ModRevision)).
		Then(clientv3.OpPut(string(kv.Key), string(b))).Commit()
	if err == nil && resp.Succeeded {
		*r = next
	}
}
