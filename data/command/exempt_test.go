package command

import (
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
)

// SCAN and RANDOMKEY are not held by a move, and delete the expired keys that they meet.
func TestExpiredKeysOfFrozenSlotsStay(t *testing.T) {
	c := &Ctx{KS: keyspace.New(keyspace.Config{Slots: true}), Out: &resp.Writer{}, Unit: &wal.Unit{}, Mode: Primary, Now: 2}
	key := []byte("k")
	c.db().SetStringExpireAt(key, nil, 1, keyspace.FormAuto)
	owner := migration.Initial(0, slot.All())
	c.KS.SetOwnership(owner.Under(1)) // a recovered shard freezes all of its slots
	if cmdRandomKey(c); c.KS.Len() != 1 {
		t.Fatal("a frozen key was deleted")
	}
	c.KS.SetOwnership(owner)
	if cmdRandomKey(c); c.KS.Len() != 0 {
		t.Fatal("an expired key was not deleted")
	}
}
