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
	if _, known := a.Peers(at(0)); known {
		t.Error("the peers are known before they were listed")
	}
	a.Update(at(0), []Peer{{ID: "b"}, {ID: "c", MasterKey: "J", Holds: 1}}, nil)
	a.Update(at(10), nil, nil)
	report, stalled := a.Report(at(10)), Peer{ID: "c", MasterKey: "J", Holds: 1, OfflineUntil: at(70)}

	// b restarts and learns of c. Passing the report back does not extend it.
	b.Update(at(20), []Peer{{ID: "a"}}, []string{report, "", "?"})
	expect(b, 20, Peer{ID: "a"}, stalled)
	a.Update(at(30), []Peer{{ID: "b"}}, []string{b.Report(at(30))})
	expect(a, 69, Peer{ID: "b"}, stalled)
	expect(a, 70, Peer{ID: "b"})
	if got := a.Report(at(70)); got != "" {
		t.Errorf("an expired node is reported: %s", got)
	}

	// What c registers later replaces the report, also once c is offline again.
	back := Peer{ID: "c", MasterKey: "K"}
	b.Update(at(40), []Peer{{ID: "a"}, back}, []string{report})
	expect(b, 40, Peer{ID: "a"}, back)
	b.Update(at(50), []Peer{{ID: "a"}}, []string{report})
	back.OfflineUntil = at(110)
	expect(b, 50, Peer{ID: "a"}, back)
}
