package eviction

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

func TestFrozenKeysAreNotPicked(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "allkeys-random", "volatile-ttl", "volatile-random"} {
		ks, rng := keyspace.New(keyspace.Config{Slots: true}), rand.New(rand.NewPCG(1, 2))
		for i := range 100 {
			ks.DB(0).SetStringExpireAt(fmt.Appendf(nil, "{frozen}%d", i), nil, 1, keyspace.FormAuto)
		}
		var p Picker
		p.Pick(ks, PolicyOf(policy), 10, rng) // it remembers candidates
		ks.DB(0).SetStringExpireAt([]byte("active"), nil, 2, keyspace.FormAuto)
		var frozen slot.Set
		frozen.Add(slot.Of([]byte("frozen")))
		ks.SetOwnership(migration.Initial(0, frozen).Under(1)) // a recovered shard freezes its slots
		for range 20 {
			if _, key, _ := p.Pick(ks, PolicyOf(policy), 10, rng); string(key) != "active" {
				t.Fatalf("%s picks %q", policy, key)
			}
		}
	}
}
