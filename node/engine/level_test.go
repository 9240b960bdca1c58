package engine_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/wal/level"
)

// A command that other nodes cannot read yet is refused before any other of its transaction or import runs.
func TestUnitBeyondTheLevelChangesNothing(t *testing.T) {
	const next = level.Newest + 1
	rows := command.Data()
	for i, row := range rows {
		if row.Name == "append" {
			later := *row
			later.Level = func([][]byte) int { return next }
			rows[i] = &later
		}
	}
	e := engine.New(engine.Config{Table: command.NewTable(rows, engine.Rows())})
	log, c := enginetest.Lead(e), client(e)

	expect(t, c, "MULTI", "+OK", "SET k v", "+QUEUED")
	refusedWith(t, c, "needs all nodes", "APPEND k v")
	refusedWith(t, c, "EXECABORT", "EXEC")
	if units := log.Units(0); len(units) > 0 {
		t.Errorf("the log has %q", units)
	}

	do(t, c, "IMPORT BEGIN")
	const apply = "IMPORT APPLY source 1 3 SET k v 3 APPEND k v"
	if got := do(t, c, apply); !strings.Contains(got, "needs all nodes") {
		t.Error(got)
	}
	expect(t, c, "DBSIZE", ":0")
	e.HeardLevel(next)
	expect(t, c, "IMPORT RESUME", "*0", apply, "+OK", "GET k", "$2 vv")
}
