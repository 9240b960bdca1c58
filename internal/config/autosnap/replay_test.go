package autosnap

import (
	"testing"
	"time"
)

func TestDueByReplayTime(t *testing.T) {
	for _, c := range []struct {
		limit time.Duration
		log   Log
		want  Why
	}{
		{time.Second, Log{Replay: time.Second - 1}, NotDue},
		{time.Second, Log{Replay: time.Second, Data: 256 << 20}, TooSlow},
		{time.Second, Log{Replay: 3 * time.Second, Data: 1 << 30}, NotDue},
		{time.Second, Log{Replay: 4 * time.Second, Data: 1 << 30}, TooSlow},
		{time.Second, Log{Replay: time.Second, Others: true}, NotDue},
		{time.Second, Log{Replay: 2 * time.Second, Others: true}, TooSlow},
		{0, Log{Replay: time.Hour}, NotDue},
	} {
		if got := (Policy{Replay: ReplayLimit(c.limit)}).Due(c.log); got != c.want {
			t.Errorf("limit %v, %+v: %q, want %q", c.limit, c.log, got, c.want)
		}
	}
}

func TestReplayMeterStaysSmallAndAccurate(t *testing.T) {
	const entries, each = 100_000, 2 * time.Millisecond
	var m ReplayMeter
	for seq := range uint64(entries) {
		m.Add(each)
		m.Logged(seq + 1)
	}
	if len(m.marks) > maxMarks {
		t.Errorf("%d marks", len(m.marks))
	}
	for n := uint64(0); n < entries; n = 2*n + 1 {
		if got, want := m.Between(entries-n, entries), time.Duration(n)*each; got < want || got > want+want/20+markEvery {
			t.Errorf("the last %d entries took %v, want %v", n, got, want)
		}
	}
	m.Loaded(7, time.Second)
	if all, covered, uncommitted := m.Between(0, entries), m.Between(7, entries), m.Between(0, 6); all != time.Second || covered != 0 || uncommitted != 0 {
		t.Errorf("after loading: %v in all, %v after a snapshot, %v before the entry", all, covered, uncommitted)
	}
}
