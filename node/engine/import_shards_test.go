package engine_test

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
)

func TestImportTakesOnlyTheShardsOwnKeys(t *testing.T) {
	e, log, c := primary()
	refusedWith(t, c, "TRYAGAIN", "IMPORT BEGIN SLOTS 0-8191")
	if err := e.Moves.AssignSlots(t.Context(), slot.SetOf(slot.Range{Last: 8191})); err != nil { // has b, not a
		t.Fatal(err)
	}
	expect(t, c, "SET b 1", "+OK")
	refusedWith(t, c, "RESHARDING", "IMPORT BEGIN REPLACE SLOTS 0-8190", "IMPORT STATUS SLOTS 0-8192")
	refusedWith(t, c, "ranges of slots", "IMPORT BEGIN SLOTS 0-16384")
	refusedWith(t, c, "syntax", "IMPORT BEGIN SLOTS", "IMPORT BEGIN KEEP REPLACE", "IMPORT STATUS KEEP")
	refusedWith(t, c, "NOTEMPTY", "IMPORT BEGIN SLOTS 0-8191")
	expect(t, c, "IMPORT BEGIN KEEP SLOTS 0-8191", "*0", applying(1, "INCR b", "SWAPDB 0 1"), "+OK")
	refusedWith(t, c, "does not belong", applying(2, "FLUSHALL", "MSET b 1 a 1"), "IMPORT READ 0 DUMP a")
	refusedWith(t, c, "newer redoubt import", "IMPORT BEGIN", "IMPORT RESUME REPLACE")
	expect(t, c, "SELECT 1", "+OK", "GET b", "$1 2")

	replica := engine.New(engine.Config{})
	if err := log.Follow(replica); err != nil || replica.Keyspace().Digest() != e.Keyspace().Digest() {
		t.Errorf("the replica differs: %v", err)
	}
	if got := do(t, client(replica), "IMPORT STATUS SLOTS 0-8191"); got[0] != '-' {
		t.Errorf("a replica has answered for its shard: %s", got)
	}
}

func TestImportDoesNotBeginDuringAMove(t *testing.T) {
	for slots, incoming := range map[string]bool{"0-16383": false, "0-15494": true} {
		e, _, c := primary()
		inMove(t, e, incoming, migration.Copying)
		refusedWith(t, c, "RESHARDING", "IMPORT BEGIN SLOTS "+slots, "IMPORT BEGIN REPLACE SLOTS "+slots)
	}
}

func TestImportReadSeesExpiredKeys(t *testing.T) {
	_, _, c := importer(t)
	expect(t, c, applying(1, "SELECT 2", "RPUSH l x", "PEXPIREAT l 5"), "+OK",
		"IMPORT READ 2 LINDEX l 0", "$1 x", "IMPORT READ 2 PEXPIRETIME l", ":5", "SELECT 2", "+OK", "EXISTS l", ":0")
	refusedWith(t, c, "IMPORT READ takes", "IMPORT READ 2 DEL l", "IMPORT READ 2 LINDEX l")
	refusedWith(t, c, "out of range", "IMPORT READ 16 DUMP l")
	expect(t, c, "IMPORT END FORCE", "+OK")
	refusedWith(t, c, "NOIMPORT", "IMPORT READ 2 DUMP l")
}
