package etcdfence

import (
	"encoding/json"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

func (e *env) pointer(s *Shard) Sealed {
	st, err := s.State(e.ctx())
	e.ok(err)
	return st.Sealed
}

func TestEndedLogTakesNoEntry(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		s := e.init(Sealed{})
		m, end := Modes{s}, wal.Ending{Successor: "b", Generation: 2}
		term := e.campaign(s, "a", wal.Position{})
		e.isErr(m.Create(e.ctx(), 1), ErrMode)
		e.ok(m.End(e.ctx(), 2, "b"))
		e.isErr(m.Follow(e.ctx(), 2), ErrMode)
		at := e.append(term, "one")
		e.isErr(m.Ended(e.ctx(), wal.Position{}, end), ErrChanged)
		if e.trim(term, at); e.pointer(s).Mode.Phase != Ending {
			t.Fatal("a trim has changed the mode")
		}
		e.ok(m.Ended(e.ctx(), at, end))
		e.ok(m.End(e.ctx(), 2, "b"))
		e.isErr(term.Append(e.ctx(), next(term, "two")), wal.ErrFenced)
		e.wantLog()

		e.ok(m.Resume(e.ctx(), 2))
		e.isErr(m.End(e.ctx(), 2, "b"), ErrStale)
		e.isErr(m.Ended(e.ctx(), at, end), ErrStale)
		e.isErr(m.Fence(e.ctx(), 1), ErrStale)
	})
}

func TestStandbyWritesOnlyFromItsPointer(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		s := e.open()
		m, at, later := Modes{s}, wal.Position{Seq: 5, Epoch: 900, Chain: 1}, wal.Position{Seq: 9, Epoch: 900, Chain: 2}
		e.ok(m.Create(e.ctx(), 1))
		following, err := m.Advance(e.ctx(), e.pointer(s), sealedAtPos(at))
		e.ok(err)
		e.ok(m.Create(e.ctx(), 1))
		term := e.campaign(s, "a", at)
		e.isErr(term.Append(e.ctx(), next(term, "one")), wal.ErrFenced)

		frozen, err := m.Freeze(e.ctx(), 2)
		e.ok(err)
		for _, from := range []Sealed{following, frozen} {
			if now, err := m.Advance(e.ctx(), from, sealedAtPos(later)); now.Position() != at {
				t.Fatalf("the frozen pointer is at %v: %v", now.Position(), err)
			}
		}
		e.isErr(m.Follow(e.ctx(), 2), ErrStale)
		e.isErr(m.Resume(e.ctx(), 2), ErrMode)
		e.isErr(m.Write(e.ctx(), 2, later, 0), ErrNotCaughtUp)
		e.isErr(m.Write(e.ctx(), 2, wal.Position{Seq: 5}, 0), ErrDiverged)
		for range 2 {
			e.ok(m.Write(e.ctx(), 2, at, 0))
		}
		st, err := s.State(e.ctx())
		if e.ok(err); st.Sealed.EpochBase != at.Epoch+regionEpochs || !st.Leader.Standby || st.Leader.Epoch != term.Epoch() {
			t.Fatalf("epoch base %d, leader %+v", st.Sealed.EpochBase, st.Leader)
		}
		e.isErr(term.Append(e.ctx(), next(term, "one")), wal.ErrFenced)
		e.ok(term.Close())
		e.append(e.campaign(s, "a", at), "one")
	})
}

func TestFencedShardKeepsItsHeadUntilTheRewind(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		s := e.init(Sealed{})
		m, term := Modes{s}, e.campaign(s, "a", wal.Position{})
		kept, lost := e.append(term, "kept"), e.append(term, "lost")
		e.ok(s.PublishDataKey(e.ctx(), 1, []byte("key")))
		e.isErr(m.Rewind(e.ctx(), 2, sealedAtPos(kept)), ErrMode)
		e.ok(m.Fence(e.ctx(), 2))
		e.isErr(term.Trim(e.ctx(), sealedAtPos(lost)), wal.ErrFenced)
		_, err := s.Campaign(e.ctx(), Candidate{NodeID: "b"}, lost)
		e.isErr(err, ErrMode)
		e.wantLog("1:kept", "2:lost")

		e.ok(m.Rewind(e.ctx(), 2, sealedAtPos(kept)))
		e.wantLog()
		if key, err := s.DataKey(e.ctx()); key != nil || err != nil {
			t.Fatalf("the data key is %q: %v", key, err)
		}
		_, err = m.Advance(e.ctx(), e.pointer(s), Sealed{Seq: 7})
		e.ok(err)
		e.isErr(m.Fence(e.ctx(), 2), ErrStale)
		if e.ok(m.Rewind(e.ctx(), 2, sealedAtPos(kept))); e.pointer(s).Seq != 7 {
			t.Fatal("a repeated rewind has moved the pointer")
		}
	})
}

// These bytes are stored at level 11.
func TestStoredMode(t *testing.T) {
	const stored = `{"seq":9,"epoch":4,"chain":"0000000000000001","epoch_base":3,"time":"2026-01-02T03:04:05Z",` +
		`"mode":{"phase":"ended","generation":7,"successor":"b","rewound":5,"lost":{"after":2,"epoch":3}}}`
	var s Sealed
	err := json.Unmarshal([]byte(stored), &s)
	if want := (Mode{Ended, 7, "b", 5, Lost{2, 3}}); err != nil || s.Mode != want || mustJSON(s) != stored {
		t.Fatalf("read %+v: %v", s, err)
	}
}
