package autosnap

import (
	"testing"
	"time"
)

func TestDue(t *testing.T) {
	const mb = 1 << 20
	p := Policy{Growth: Growth{Share: 1, Least: 64 * mb}, Segments: 1000, Age: 24 * time.Hour}
	never := p
	never.Age, never.Segments = 0, 0
	for _, c := range []struct {
		name string
		p    Policy
		l    Log
		want Why
	}{
		{"nothing written, nothing there", p, Log{}, NotDue},
		{"little log and no snapshot", p, Log{Bytes: 64 * mb}, NotDue},
		{"more than the least", p, Log{Bytes: 65 * mb}, TooLong},
		{"less than the data", p, Log{Bytes: 199 * mb, Data: 200 * mb}, NotDue},
		{"more than the data", p, Log{Bytes: 201 * mb, Data: 200 * mb}, TooLong},
		{"little data: the least counts", p, Log{Bytes: 60 * mb, Data: mb}, NotDue},
		{"few segments", p, Log{Bytes: mb, Segments: 999}, NotDue},
		{"many segments", p, Log{Bytes: mb, Segments: 1000, Data: 64 * mb}, TooMany},
		{"many segments, and no limit", never, Log{Bytes: mb, Segments: 1e6}, NotDue},
		{"few segments for the data", p, Log{Bytes: mb, Segments: 1999, Data: 128 * mb}, NotDue},
		{"many segments for the data", p, Log{Bytes: mb, Segments: 2000, Data: 128 * mb}, TooMany},
		{"a day of segments after a huge snapshot", p, Log{Bytes: mb, Segments: 8640, Data: 100_000 * mb}, NotDue},
		{"a primary leaves many segments to replicas", p, Log{Bytes: mb, Segments: 1999, Others: true}, NotDue},
		{"until there are twice as many", p, Log{Bytes: mb, Segments: 2000, Others: true}, TooMany},
		{"old", p, Log{Bytes: 1, Data: mb, Age: 25 * time.Hour}, TooOld},
		{"old and nothing written since", p, Log{Data: mb, Age: 1000 * time.Hour}, NotDue},
		{"old, and age does not count", never, Log{Bytes: 1, Data: mb, Age: 1000 * time.Hour}, NotDue},
		{"a primary leaves it to replicas", p, Log{Bytes: 127 * mb, Others: true}, NotDue},
		{"which do not do it", p, Log{Bytes: 130 * mb, Others: true}, TooLong},
		{"a primary leaves an old one to them", p, Log{Bytes: 1, Age: 47 * time.Hour, Others: true}, NotDue},
		{"for as long again", p, Log{Bytes: 2, Age: 49 * time.Hour, Others: true}, TooOld},
	} {
		if got := c.p.Due(c.l); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestChoose(t *testing.T) {
	const gb = 1 << 30
	for _, c := range []struct {
		data, free int64
		replica    bool
		want       Source
	}{
		{gb, 2 * gb, true, ObjectStorage},
		{gb, 2 * gb, false, ObjectStorage},
		{gb, gb, true, Memory},
		{gb, gb, false, Nothing},
		{gb, Reserve - 1, true, Nothing},
		{0, Reserve, false, ObjectStorage},
	} {
		if got := Choose(Need(c.data, true), c.free, c.replica); got != c.want {
			t.Errorf("%d bytes of data, %d free, replica %v: %v, want %v", c.data, c.free, c.replica, got, c.want)
		}
	}
}

func TestNeedIsBoundedWithADisk(t *testing.T) {
	for data, want := range map[int64]int64{0: Reserve, 100: Reserve + 150, 1 << 40: 384 << 20} {
		if got := Need(data, false); got != want {
			t.Errorf("%d bytes of data need %d, want %d", data, got, want)
		}
	}
}

func TestRetry(t *testing.T) {
	for failures, want := range map[int]time.Duration{0: 30 * time.Second, 1: 30 * time.Second, 2: time.Minute, 5: 8 * time.Minute, 6: retryMost, 1000: retryMost} {
		if got := Retry(failures); got != want {
			t.Errorf("after %d failures: %v, want %v", failures, got, want)
		}
	}
}
