package engine

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

func TestRecentWritesAreExactOrInDoubt(t *testing.T) {
	var w recentWrites
	w.reset(LogPoint{1, 10})
	tail := uint64(10)
	write := func(first, n uint64) {
		w.begin()
		for i := range n {
			w.touch(first + i)
		}
		tail++
		w.logged(tail)
	}
	expect := func(what string, hash uint64, since LogPoint, want bool) {
		t.Helper()
		if got := w.unchanged([]uint64{1 << 60, hash}, since, UnitPoint{}, tail); got != want {
			t.Errorf("%s: unchanged is %v", what, got)
		}
	}
	write(1, 1)
	tail++
	w.opened(LogPoint{2, tail})
	expect("written later", 1, LogPoint{1, 10}, false)
	expect("written in that entry", 1, LogPoint{1, 11}, true)
	expect("before the snapshot", 0, LogPoint{1, 9}, false)
	expect("a lost entry", 0, LogPoint{1, 12}, false)
	expect("beyond the log", 0, LogPoint{2, 13}, false)

	write(100, maxRecentWrites-1)
	expect("a full ring", 0, LogPoint{1, 10}, true)
	write(2, 1)
	expect("displaced", 1, LogPoint{1, 10}, false)
	expect("after the displaced write", 1, LogPoint{1, 11}, true)
	expect("the oldest write", 100, LogPoint{1, 11}, false)
	expect("the newest write", 2, LogPoint{2, 13}, false)

	write(100, maxRecentWrites+1)
	expect("an entry larger than the ring", 100+maxRecentWrites, LogPoint{2, 14}, false)
	expect("after that entry", 100, LogPoint{2, 15}, true)
	for epoch := range int64(maxRecentEpochs) {
		tail++
		w.opened(LogPoint{3 + epoch, tail})
	}
	expect("a forgotten epoch", 0, w.point(15), false)
}

// An entry takes more units after a watch has begun.
func TestCarriedWatchDividesAnEntry(t *testing.T) {
	var payload []byte
	for _, key := range []string{"k", "k", "x"} {
		var u wal.Unit
		u.Add(0, []byte("SET"), []byte(key), []byte("v"))
		payload = u.AppendTo(payload)
	}
	for executed, holds := range map[string]bool{
		`{}`:                           false,
		`{"epoch":2,"seq":2,"unit":1}`: false,
		`{"epoch":2,"seq":2,"unit":2}`: true,
		`{"epoch":2,"seq":3,"unit":1}`: true,
		`{"epoch":1,"seq":3,"unit":1}`: false, // those entries were lost
	} {
		e := New(Config{})
		opened := e.Position().Next(wal.KindEpochOpened, 2, 1, []byte("next"))
		for _, entry := range []*wal.Entry{opened, opened.Position().Next(wal.KindEffects, 2, 1, payload)} {
			if err := e.Apply(entry); err != nil {
				t.Fatal(err)
			}
		}
		var c CarriedWatch
		if err := json.Unmarshal(fmt.Appendf(nil, `{"executed":%s,"keys":[{"key":"aw=="}]}`, executed), &c); err != nil {
			t.Fatal(err)
		}
		if got := e.NewSession(1, Peer{}, nil).continueWatch(&c); got != holds {
			t.Errorf("after %s, the watch holds: %v", executed, got)
		}
	}
}

// Nodes of other versions send these.
func TestCarriedWatchFormat(t *testing.T) {
	const watch = `{"watching":true,"watch":{"since":{"epoch":0,"seq":0},"keys":[`
	for text, fails := range map[string]bool{
		`{"watching":true}`:                        true,
		watch + `{"db":1,"key":"aw=="}]}}`:         false,
		watch + `{"db":99,"key":"aw=="}]}}`:        true,
		watch + `{"key":"aw==","expired":true}]}}`: true,
		watch + `{"key":"aw==","due":1}]}}`:        true,
	} {
		var p Progress
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			t.Fatal(err)
		}
		s := New(Config{}).NewSession(1, Peer{}, nil)
		s.continueProgress(&p)
		want := text
		if fails {
			want = `{"watching":true}`
		}
		rest := s.state
		next, _ := s.takeProgress(&rest)
		if got, _ := json.Marshal(next); s.watchBroken != fails || string(got) != want {
			t.Errorf("%s: failed is %v, and it moves on as %s", text, s.watchBroken, got)
		}
	}
}

func TestKeptWritesFollowTheOpeningEntry(t *testing.T) {
	var w recentWrites
	w.reset(LogPoint{1, 10})
	for seq := uint64(11); seq <= 12; seq++ {
		w.begin()
		w.touch(seq)
		w.logged(seq)
	}
	opening := LogPoint{2, 12}
	w.opened(opening)
	if w.unchanged([]uint64{12}, opening, UnitPoint{}, 13) {
		t.Error("a watch that began at the opening entry survives a kept write")
	}
	if !w.unchanged([]uint64{11}, LogPoint{1, 11}, UnitPoint{}, 13) {
		t.Error("a committed write has moved too")
	}
}
