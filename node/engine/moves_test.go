package engine_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/node/engine/moves"
	"github.com/redoubtdb/redoubt/wal"
)

// inMove puts the slot of the key "a" into a move on the primary of shard 0, and returns that move.
func inMove(t *testing.T, e *engine.Engine, incoming bool, phase migration.Phase) *migration.Move {
	t.Helper()
	owned, ends := "0-16383", `"source":0,"target":1`
	if incoming {
		owned, ends = "0-15494", `"source":1,"target":0`
	}
	st, err := migration.Parse(fmt.Appendf(nil,
		`{"shard":0,"claims":[{"slots":%q,"shard":0,"generation":1}],"moves":[{"id":"m","slots":"15495",%s,"generation":2,"phase":%q}]}`, owned, ends, phase))
	if err == nil {
		err = e.Moves.ChangeOwnership(t.Context(), &migration.View{}, func(*migration.State) *migration.State { return st })
	}
	if err != nil {
		t.Fatal(err)
	}
	return &st.Moves()[0]
}

// wantPhase expects the move's phase and reason on the primary, and on a replica of its log.
func wantPhase(t *testing.T, e *engine.Engine, log *enginetest.Log, phase migration.Phase, reason string) {
	t.Helper()
	replica := engine.New(engine.Config{})
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	for _, e := range []*engine.Engine{e, replica} {
		if st, _, _ := e.Moves.Ownership(); st.Moves()[0].Phase != phase || !strings.Contains(st.Moves()[0].Reason, reason) {
			t.Errorf("got %s, want %s because of %q", st.Encode(), phase, reason)
		}
	}
}

// An import's keys are not routed, so they reach a fenced slot.
func TestWriteThatPassesTheFenceAbortsTheMove(t *testing.T) {
	e, log, c := importer(t)
	inMove(t, e, false, migration.Fenced)
	expect(t, c, applying(1, "SET b 1"), "+OK")
	if st, _, _ := e.Moves.Ownership(); !st.Has(migration.Fenced) {
		t.Errorf("a write to another slot has ended the move: %s", st.Encode())
	}
	expect(t, c, applying(2, "SET a 1"), "+OK")
	if st, _, _ := e.Moves.Ownership(); !st.Has(migration.Aborted) {
		t.Errorf("the move continues: %s", st.Encode())
	}
	entries := log.Entries()
	if units := log.Units(entries[len(entries)-1].Seq); len(units) != 1 || !strings.Contains(units[0], "SET") || !strings.Contains(units[0], "aborted") {
		t.Errorf("the write and the abort are not one unit: %q", units)
	}
}

// Their writes are not routed, so the shard would get keys of slots that it does not own.
func TestShardJoinsOnlyAfterItsImportOrRestore(t *testing.T) {
	for begin, end := range map[string]string{"IMPORT BEGIN": "IMPORT END", "LIVERESTORE BEGIN r 1 plan": "LIVERESTORE CANCEL r"} {
		e, _, c := primary()
		do(t, c, begin)
		if err := e.Moves.AssignSlots(t.Context(), slot.Set{}); err == nil {
			t.Errorf("the shard has joined after %s", begin)
		}
		expect(t, c, end, "+OK")
		if err := e.Moves.AssignSlots(t.Context(), slot.Set{}); err != nil {
			t.Errorf("after %s: %v", end, err)
		}
	}
}

func TestTargetDropsAMoveThatItCannotTake(t *testing.T) {
	effect := func(db int, command string) []wal.Effect {
		f := wal.Effect{DB: db}
		for _, word := range strings.Fields(command) {
			f.Args = append(f.Args, []byte(word))
		}
		return []wal.Effect{f}
	}
	for reason, in := range map[string]*moves.Incoming{
		"differs":     {Effects: effect(0, "SET a 1"), Check: []moves.KeyCheck{{Key: []byte("a"), Digest: keyspace.Digest{1}}}},
		"--databases": {Effects: effect(16, "SET a 1")},
		"no such key": {Effects: append(effect(0, "SET a 1"), effect(0, "LSET {a}list 0 x")...)},
	} {
		e, log, _ := primary()
		m := inMove(t, e, true, migration.Copying)
		if _, err := e.Moves.Receive(t.Context(), m, in); !errors.Is(err, moves.ErrMoveOver) {
			t.Errorf("%s: got %v", reason, err)
		}
		wantPhase(t, e, log, migration.Dropped, reason)
	}
}

func TestFullLogRefusesKeysAndTakesDecisions(t *testing.T) {
	e, log, _ := primary()
	m := inMove(t, e, true, migration.CaughtUp)
	log.Refuse(errors.New("LOGFULL"))
	if _, err := e.Moves.Receive(t.Context(), m, &moves.Incoming{Size: 1}); !errors.As(err, new(moves.NoRoomError)) {
		t.Errorf("got %v", err)
	}
	ready := func(st *migration.State, keys migration.Keys) *migration.State {
		return st.Reached(m, migration.Fenced, keys)
	}
	if _, err := e.Moves.Receive(t.Context(), m, &moves.Incoming{Then: ready}); err != nil {
		t.Fatal(err)
	}
	wantPhase(t, e, log, migration.Ready, "")
}

// The driver of moves stops when Ownership returns no channel.
func TestOwnershipReportsTheEndOfTheTerm(t *testing.T) {
	e := engine.New(engine.Config{})
	log := enginetest.Lead(e)
	e.Lock()
	e.BeginMoves(0, nil)
	e.Unlock()
	if _, _, changed := e.Moves.Ownership(); changed == nil {
		t.Fatal("a primary has no channel")
	}
	log.StepDown()
	if _, _, changed := e.Moves.Ownership(); changed != nil {
		t.Error("a replica has a channel")
	}
}
