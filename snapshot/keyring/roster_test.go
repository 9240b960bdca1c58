package keyring

import (
	"slices"
	"testing"
	"time"
)

func TestRoster(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(1_800_000_000+seconds, 0).UTC() }
	expect := func(r *Roster, seconds int64, want ...Peer) {
		t.Helper()
		if got, known := r.Peers(at(seconds)); !known || !slices.Equal(got, want) {
			t.Errorf("%s after %d s: %+v, want %+v", r.self, seconds, got, want)
		}
	}
	a, b := NewRoster("a", time.Minute), NewRoster("b", time.Minute)
	a.Update(at(0), []Peer{{ID: "a"}, {ID: "b"}, {ID: "c", MasterKey: "J", Holds: 1}})
	a.Update(at(10), []Peer{{ID: "a"}})
	stalled := Peer{ID: "c", MasterKey: "J", Holds: 1, OfflineUntil: at(70)}

	// b restarts after a has gone too. That does not extend the time for c.
	if b.Restore("?") == nil || b.Restore("") != nil || b.Restore(a.Encode()) != nil {
		t.Fatal("Restore must refuse only the malformed roster")
	}
	if _, known := b.Peers(at(20)); known || b.Encode() != "" {
		t.Error("the peers are known before they were listed")
	}
	b.Update(at(20), nil)
	expect(b, 69, Peer{ID: "a", OfflineUntil: at(80)}, stalled)
	expect(b, 70, Peer{ID: "a", OfflineUntil: at(80)})

	// What a registers later replaces the stored entry, also once it is offline again.
	back := Peer{ID: "a", MasterKey: "K"}
	b.Update(at(70), []Peer{back})
	expect(b, 70, back)
	b.Update(at(75), nil)
	back.OfflineUntil = at(135)
	expect(b, 75, back)
}

func TestRosterForgetsOnlyRemovedNodesThatAreOffline(t *testing.T) {
	now := time.Unix(1_800_000_000, 0).UTC()
	r := NewRoster("a", time.Minute)
	r.Update(now, []Peer{{ID: "partitioned"}, {ID: "registered"}, {ID: "removed"}})
	r.Update(now, []Peer{{ID: "registered"}})
	r.Forget([]string{"registered", "removed"})
	want := []Peer{{ID: "partitioned", OfflineUntil: now.Add(time.Minute)}, {ID: "registered"}}
	if got, _ := r.Peers(now); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
