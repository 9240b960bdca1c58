package etcdfence

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func (k *keys) roster() string { return k.shard + "roster" }

// Roster returns what a primary of the shard last gave to StoreRoster, or "". It tries until ctx ends.
func Roster(ctx context.Context, s *Shard) (string, error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.roster()))
	if err != nil {
		return "", fmt.Errorf("read the shard's roster: %w", err)
	}
	if kv := kvOf(resp, 0); kv != nil {
		return string(kv.Value), nil
	}
	return "", nil
}

// StoreRoster stores a list of the shard's nodes that outlasts their registrations (keyring.Roster).
//
// Error: ErrGuard if the term has ended.
func (t *Term) StoreRoster(ctx context.Context, roster string) error {
	_, err := t.s.guarded(ctx, "store the shard's roster", []clientv3.Cmp{t.isLeader()}, clientv3.OpPut(t.s.k.roster(), roster))
	return err
}
