package logslice

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

func TestFlushSparesKeysThatAreBeingHandedOver(t *testing.T) {
	state := func(version int, phase string) string { // of a move of the key a
		return fmt.Sprintf(`STATE.SLOTS {"shard":0,"version":%d,"claims":[],"moves":[{"slots":"15495","source":1,"phase":%q,"since":%[1]d}]}`, version, phase)
	}
	var effects []wal.Effect
	for _, text := range []string{"SET {a}dropped 1", "FLUSHALL", "SET a 1", "SET b 1", state(1, "ready"), "FLUSHDB", state(2, "acquired")} {
		effects = append(effects, wal.Effect{Args: bytes.Fields([]byte(text))})
	}
	sl := &Slice{needed: NewSet(func([]byte) bool { return true })}
	sl.needed.AddMatching()
	for _, f := range slices.Backward(effects) {
		if err := sl.Prepend(f); err != nil {
			t.Fatal(err)
		}
	}
	ks := keyspace.New(keyspace.Config{})
	defer ks.Close()
	for _, f := range effects {
		if err := sl.Apply(ks, command.NewReplayer(Table(), ks, nil), f); err != nil {
			t.Fatal(err)
		}
	}
	if _, kept := ks.DB(0).Lookup([]byte("a")); !kept || ks.Len() != 1 {
		t.Errorf("%d keys are left; a is among them: %v", ks.Len(), kept)
	}
}
