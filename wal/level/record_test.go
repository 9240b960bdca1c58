package level

import (
	"strings"
	"testing"
	"time"
)

func TestRecord(t *testing.T) {
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	const memory = 5 * time.Minute
	type sight struct {
		at   time.Duration
		here []Reader
	}
	one, two, three := Reader{"n1", 1}, Reader{"n2", 2}, Reader{"n3", 3}
	upgraded := Reader{"n1", 3}
	for _, c := range []struct {
		name   string
		seen   []sight
		now    time.Duration
		at     int
		fresh  bool
		newest int
		to     int
		held   []string // parts of what is said; none: nothing is
	}{
		{"all read it", []sight{{0, []Reader{two, three}}}, memory, 1, false, 2, 2, nil},
		{"nobody has watched for long enough", []sight{{0, []Reader{three}}}, memory - 1, 1, false, 3, 1,
			[]string{"offline nodes may rejoin until 2026-01-02T03:09:05Z"}},
		{"a new shard need not wait", []sight{{0, []Reader{three}}}, 0, 1, true, 3, 3, nil},
		{"a new shard minds who is there", []sight{{0, []Reader{three, one}}}, 0, 1, true, 3, 1, []string{"n1 reads up to level 1"}},
		{"an old one is there", []sight{{0, []Reader{one, three}}}, time.Hour, 1, false, 3, 1, []string{"n1 reads up to level 1"}},
		{"an old one was there a moment ago", []sight{{0, []Reader{one, three}}, {time.Hour, []Reader{three}}}, time.Hour + memory - 1, 1, false, 3, 1,
			[]string{"n1 read up to level 1 and may rejoin until 2026-01-02T04:09:05Z"}},
		{"an old one is forgotten", []sight{{0, []Reader{one, three}}, {time.Hour, []Reader{three}}}, time.Hour + memory, 1, false, 3, 3, nil},
		{"an old one has become a new one", []sight{{0, []Reader{one, three}}, {time.Hour, []Reader{upgraded, three}}}, time.Hour + 1, 1, false, 3, 1,
			[]string{"n1 read up to level 1"}},
		{"an old one comes and goes", []sight{{0, []Reader{three}}, {time.Hour, []Reader{one, three}}, {time.Hour + 1, []Reader{three}}}, time.Hour + memory, 1, false, 3, 1,
			[]string{"n1 read up to level 1"}},
		{"half of the way", []sight{{0, []Reader{two, three}}}, time.Hour, 1, false, 3, 2, []string{"n2 reads up to level 2"}},
		{"it never falls", []sight{{0, []Reader{one, three}}}, time.Hour, 2, false, 3, 2, []string{"n1 reads up to level 1"}},
		{"there is nothing above", []sight{{0, []Reader{one}}}, time.Hour, 3, false, 3, 3, nil},
		{"a higher one than this build reads", []sight{{0, []Reader{one}}}, time.Hour, 4, false, 3, 4, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewRecord(start, memory)
			for _, s := range c.seen {
				r.Saw(start.Add(s.at), s.here)
			}
			to, held := r.next(start.Add(c.now), c.at, c.fresh, Hold{}, c.newest)
			if to != c.to || (held == "") != (c.held == nil) {
				t.Errorf("level %d, %q; want %d", to, held, c.to)
			}
			for _, part := range c.held {
				if !strings.Contains(held, part) {
					t.Errorf("%q is not in %q", part, held)
				}
			}
		})
	}
}
