package kept

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/wal"
)

type fullHead struct{}

func (fullHead) Append(context.Context, *wal.Entry) error { return wal.ErrHeadFull }

// unfinished returns one uncommitted entry for each effect.
func unfinished(t *testing.T, by wal.Cause, effects ...string) *wal.Unfinished {
	a := wal.NewAppender(fullHead{}, 1, wal.Position{}, wal.AppenderConfig{})
	for _, effect := range effects {
		u := &wal.Unit{Origin: wal.Origin{Cause: by}}
		u.Add(0, bytes.Fields([]byte(effect))...)
		if _, err := a.Add(u); err != nil {
			t.Error(err)
		}
		a.EndEntry()
	}
	return a.Suspend()
}

func TestUnitsThatBelongToTheirTermAreNotKept(t *testing.T) {
	for effect, want := range map[string]bool{
		"DEL k": true, "RESTORE k 0 value": true, "STATE.ADDSCRIPT text": true, "STATE.SETINDEX name": true,
		"STATE.SLOTS {}": false, "STATE.ADVANCE 0 {}": false, "STATE.MIGRATE": false, "IMPORT": false, "STATE.RESTORE {}": false, "STATE.RESTOREPROGRESS {}": false,
	} {
		if got := Eligible(unfinished(t, wal.ByClient, "SET k v", effect), etcdfence.Sealed{}); got != want {
			t.Errorf("%s: eligible = %v", effect, got)
		}
	}
	if Eligible(unfinished(t, wal.ByMigration, "DEL k"), etcdfence.Sealed{}) {
		t.Error("a move's deletion is eligible")
	}
	if Eligible(unfinished(t, wal.ByClient, "DEL k"), etcdfence.Sealed{Mode: etcdfence.Mode{Phase: etcdfence.Ending}}) {
		t.Error("a write during a switchover is eligible")
	}
}

func TestWritesDoNotOutliveTheirLog(t *testing.T) {
	w := New(Env{Logger: slog.New(slog.DiscardHandler), ReplicaReady: func() bool { return false }})
	w.Keep(unfinished(t, wal.ByClient, "SET k v"), etcdfence.Sealed{})
	for name, c := range map[string]struct {
		sealed etcdfence.Sealed
		want   error
	}{
		"a trim":     {etcdfence.Sealed{Seq: 7}, nil},
		"a recovery": {etcdfence.Sealed{EpochBase: 1 << 32}, ErrOvertaken},
		"a fence":    {etcdfence.Sealed{Mode: etcdfence.Mode{Phase: etcdfence.Fenced}}, ErrOvertaken},
	} {
		if err := w.Check(c.sealed); !errors.Is(err, c.want) {
			t.Errorf("after %s: %v", name, err)
		}
	}
}

// A replica may seem ready, or have been ready, and never take over.
func TestGivingWayEnds(t *testing.T) {
	var ready bool
	w := New(Env{
		Logger:       slog.New(slog.DiscardHandler),
		ReplicaReady: func() bool { return ready },
		MayReload:    func(context.Context) bool { return true },
	})
	for _, c := range []struct {
		readyBefore, readyAfter bool
		times                   int
	}{
		{true, true, maxGiveWays},
		{true, false, unregisteredGiveWays},
		{false, false, 0},
		{false, true, maxGiveWays},
	} {
		a := wal.NewAppender(fullHead{}, 1, wal.Position{}, wal.AppenderConfig{})
		pop := &wal.Unit{Deadline: time.Now()}
		pop.Add(0, []byte("LPOP"), []byte("jobs"))
		if _, err := a.Add(pop); err != nil {
			t.Fatal(err)
		}
		ready = c.readyBefore
		w.Keep(a.Suspend(), etcdfence.Sealed{})
		ready = c.readyAfter
		for i := range c.times + 1 {
			if got, want := w.GiveWay(t.Context()), i < c.times; got != want || w.GivingWay() != want {
				t.Fatalf("%+v, decision %d: %v, published as %v", c, i, got, w.GivingWay())
			}
		}
	}
}
