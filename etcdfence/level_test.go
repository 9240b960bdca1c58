package etcdfence

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func yes([]NodeInfo) bool { return true }

func (e *env) levelOf(s *Shard) int {
	e.Helper()
	at, err := s.Level(e.ctx())
	e.ok(err)
	return at
}

func TestRaiseLevel(t *testing.T) {
	eachClient(t, func(t *testing.T, cli *clientv3.Client) {
		e := newEnvWith(t, cli)
		s := e.open()
		e.ok(s.Initialize(e.ctx(), Sealed{}))
		old := e.register(e.open(), NodeInfo{ID: "old"})
		e.register(e.open(), NodeInfo{ID: "new"})
		term := e.campaign(s, "new", wal.Position{})
		if at := e.levelOf(s); at != firstLevel {
			t.Fatalf("a shard that says nothing is at level %d", at)
		}
		var asked []NodeInfo
		at, err := term.RaiseLevel(e.ctx(), 2, func(all []NodeInfo) bool { asked = all; return false })
		e.ok(err)
		if at != 1 || e.levelOf(s) != 1 || len(asked) != 2 {
			t.Fatalf("refused, and at level %d; asked with %+v", at, asked)
		}
		// A node that speaks between the question and the transaction is asked about again.
		e.ok(old.Close())
		var asks [][]string
		at, err = term.RaiseLevel(e.ctx(), 2, func(all []NodeInfo) bool {
			var ids []string
			for _, n := range all {
				ids = append(ids, n.ID)
			}
			if asks = append(asks, ids); len(asks) == 1 {
				e.register(e.open(), NodeInfo{ID: "late"})
			}
			return !slices.Contains(ids, "late")
		})
		e.ok(err)
		if at != 1 || e.levelOf(s) != 1 || len(asks) != 2 || !slices.Equal(asks[1], []string{"late", "new"}) {
			t.Fatalf("at level %d after a node came in between; asked with %v", at, asks)
		}
		at, err = term.RaiseLevel(e.ctx(), 2, yes)
		e.ok(err)
		if at != 2 || e.levelOf(s) != 2 {
			t.Fatalf("at level %d, want 2", at)
		}
		// It never falls.
		if at, err = term.RaiseLevel(e.ctx(), 1, yes); err != nil || at != 2 || e.levelOf(s) != 2 {
			t.Fatalf("at level %d, %v, want 2", at, err)
		}
	})
}

func TestRaiseLevelIgnoresUpdatesOfOtherShards(t *testing.T) {
	e := newEnv(t)
	s := e.open()
	e.ok(s.Initialize(e.ctx(), Sealed{}))
	term := e.campaign(s, "own", wal.Position{})
	for i, n := range []NodeInfo{{ID: "own", Shard: s.id}, {ID: "other", Shard: s.id + 1}} {
		register := func() {
			_, err := s.main.Put(e.ctx(), s.folders.nodes+n.ID, mustJSON(n))
			e.ok(err)
		}
		register()
		asks, to := 0, 2+i
		at, err := term.RaiseLevel(e.ctx(), to, func([]NodeInfo) bool {
			if asks++; asks == 1 {
				register()
			}
			return true
		})
		if want := map[string]int{"own": 2, "other": 1}[n.ID]; err != nil || at != to || asks != want {
			t.Errorf("after an update of node %s: level %d, %v, and %d attempts, want %d", n.ID, at, err, asks, want)
		}
	}
}

// TestRaiseLevelIsFenced: who leads no more must not decide what the next one writes.
func TestRaiseLevelIsFenced(t *testing.T) {
	e := newEnv(t)
	s := e.open()
	e.ok(s.Initialize(e.ctx(), Sealed{}))
	term := e.campaign(s, "a", wal.Position{})
	at, err := term.RaiseLevel(e.ctx(), 2, func([]NodeInfo) bool {
		e.ok(s.revoke(e.ctx(), term.lease.id))
		return true
	})
	if !errors.Is(err, wal.ErrFenced) || at == 2 || e.levelOf(s) != 1 {
		t.Fatalf("level %d, %v; the shard is at %d", at, err, e.levelOf(s))
	}
}

func TestWatchLevel(t *testing.T) {
	e := newEnv(t)
	s := e.open()
	e.ok(s.BeginLevel(e.ctx(), 3))
	e.ok(s.Initialize(e.ctx(), Sealed{}))
	e.ok(s.BeginLevel(e.ctx(), 9)) // the shard exists: it is too late for that
	term := e.campaign(s, "a", wal.Position{})
	told := make(chan int, 10)
	enough := errors.New("enough")
	done := make(chan error, 1)
	go func() {
		done <- e.open().WatchLevel(context.Background(), func(at int) error {
			if told <- at; at == 5 {
				return enough
			}
			return nil
		})
	}()
	for _, want := range []int{3, 4, 5} {
		if want > 3 {
			_, err := term.RaiseLevel(e.ctx(), want, yes)
			e.ok(err)
		}
		select {
		case got := <-told:
			if got != want {
				t.Fatalf("told level %d, want %d", got, want)
			}
		case <-e.ctx().Done():
			t.Fatalf("not told of level %d", want)
		}
	}
	if err := <-done; !errors.Is(err, enough) {
		t.Fatal(err)
	}
	if _, err := s.main.Put(e.ctx(), s.k.level(), `{"level":0}`); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Level(e.ctx()); !errors.Is(err, wal.ErrCorrupt) {
		t.Errorf("level 0: %v", err)
	}
}
