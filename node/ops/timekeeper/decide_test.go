package timekeeper

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// voteOf returns the ballot of witnesses a, b and so on, whose clocks are at these offsets.
func voteOf(offsets ...time.Duration) (b ballot) {
	for i, o := range offsets {
		b.readings = append(b.readings, wallclock.Reading{Name: string(rune('a' + i)), Offset: wallclock.Offset{Min: o, Max: o}})
	}
	b.verdict, b.skew = wallclock.Vote(b.readings)
	return b
}

func TestCorrection(t *testing.T) {
	const h, s = time.Hour, time.Second
	for name, c := range map[string]struct {
		ballot
		primary       bool
		current, want time.Duration
	}{
		"unchecked step":                {ballot{verdict: wallclock.Unchecked}, true, -h, -h},
		"suspension or correction":      {voteOf(0), true, -h, 0},
		"no witness":                    {voteOf(), true, -h, 0},
		"one witness":                   {voteOf(-h), true, 0, 0},
		"wrong step":                    {voteOf(s-h, s-h), true, -h, -h},
		"small wrong step":              {voteOf(-20 * s), true, -20 * s, -20 * s},
		"small correction":              {voteOf(0), true, -20 * s, 0},
		"ahead from the start":          {voteOf(-h, -h), true, 0, -h},
		"replica behind from the start": {voteOf(h, h), false, 0, h},
		"primary behind from the start": {voteOf(h, h), true, 0, 0},
	} {
		if got := c.correction(c.current, c.primary); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestSuccessor(t *testing.T) {
	ahead, good := voteOf(-time.Hour, -time.Hour), etcdfence.NodeInfo{ID: "a", Role: "replica", Applied: 2}
	for name, c := range map[string]struct {
		ballot
		peers []etcdfence.NodeInfo
		want  string
	}{
		"least lag":  {ahead, []etcdfence.NodeInfo{good, {ID: "b", Role: "replica", Applied: 1}}, "a"},
		"behind":     {voteOf(time.Hour, time.Hour), []etcdfence.NodeInfo{good}, ""},
		"disputed":   {voteOf(-time.Hour), []etcdfence.NodeInfo{good}, ""},
		"no witness": {ahead, []etcdfence.NodeInfo{{ID: "x", Role: "replica"}}, ""},
		"not ready":  {ahead, []etcdfence.NodeInfo{{ID: "a", Role: "loading"}, {ID: "b", Role: "replica", Indexing: true}}, ""},
		"unreliable": {ahead, []etcdfence.NodeInfo{{ID: "a", Role: "replica", Repair: etcdfence.NodeRepair{Recurrences: 1}}}, ""},
	} {
		if got := c.successor(c.peers); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestTwoHandoversAnHour(t *testing.T) {
	var h handovers
	count := 0
	for second := range int64(2 * 3600) {
		if now := time.Unix(1e9+second, 0); h.allows(now) {
			h, count = handovers{h[1], now}, count+1
		}
	}
	if count != 4 {
		t.Errorf("%d handovers in two hours", count)
	}
}
