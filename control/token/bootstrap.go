package token

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// unannounced has a note of each token that was made past the API, until a control plane
// has it in its audit log. The note outlives its token.
const unannounced = etcdkeys.ControlUnannouncedTokens

// Bootstrapped is a token that was made in etcd directly.
type Bootstrapped struct {
	Token wire.Token `json:"token"`
	Actor string     `json:"actor"` // who says to have made it
}

// Bootstrap is Create for somebody who has no token, but etcd. It leaves a note for Announce,
// in the same transaction.
func (s *Store) Bootstrap(ctx context.Context, actor string, n wire.NewToken) (*wire.CreatedToken, error) {
	return s.create(ctx, "redoubt token create --bootstrap", n, &Bootstrapped{Actor: actor})
}

// Announce tells of the tokens of Bootstrap that nobody was told of. Callers at the same
// moment may both be told.
func (s *Store) Announce(ctx context.Context, tell func(Bootstrapped)) error {
	resp, err := s.etcd.Get(ctx, unannounced, clientv3.WithPrefix())
	if err != nil {
		return fmt.Errorf("look for new tokens: %w", err)
	}
	var errs []error
	for _, kv := range resp.Kvs {
		var b Bootstrapped
		if err = json.Unmarshal(kv.Value, &b); err == nil {
			tell(b)
			_, err = s.etcd.Delete(ctx, string(kv.Key))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", kv.Key, err))
		}
	}
	return errors.Join(errs...)
}
