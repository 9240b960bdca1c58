package scrub

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
)

func TestHoles(t *testing.T) {
	tens := func(firsts ...uint64) (all []s3segments.SegmentInfo) {
		for _, n := range firsts {
			all = append(all, s3segments.SegmentInfo{Key: fmt.Sprint(n), First: n, Last: n + 9})
		}
		return all
	}
	at := func(seq uint64) []base { return []base{{seq: seq, intact: true}} }
	for name, c := range map[string]struct {
		history
		want string
	}{
		"complete":             {history{segments: tens(1, 11, 21)}, ""},
		"cleaned up":           {history{segments: tens(21), bases: at(25)}, ""},
		"only a snapshot":      {history{bases: at(35)}, ""},
		"no beginning":         {history{segments: tens(21)}, "log 1-20 true"},
		"no end":               {history{segments: tens(1, 11)}, "log 21-30 true"},
		"in the past":          {history{segments: tens(1, 21), bases: at(20)}, "log 11-20 false"},
		"half a clean-up":      {history{segments: tens(1, 21), bases: at(20), cleaned: 20}, ""},
		"a damaged snapshot":   {history{segments: tens(1, 21), bases: []base{{seq: 20}}, cleaned: 20}, "log 11-20 true"},
		"bridged by a mirror":  {history{segments: tens(1, 21), bases: at(20), mirrored: true}, "gap 11-20 false"},
		"deleted in a mirror":  {history{segments: tens(1, 21), bases: at(30), mirrored: true}, "log 11-20 false"},
		"its bridge is gone":   {history{segments: tens(1, 21), bases: at(30), recorded: []damage.Finding{{Kind: damage.Gap, First: 11, Last: 20}}}, "gap 11-20 false"},
		"the first is damaged": {history{segments: tens(1, 11, 21), bases: at(20), problems: map[string]problem{"1": {text: "CRC"}}}, "log 1-10 false"},
		"a damaged orphan":     {history{segments: tens(1, 5, 11, 21), problems: map[string]problem{"5": {text: "CRC"}}}, ""},
	} {
		got := ""
		c.end = 30
		for _, f := range c.holes() {
			got += fmt.Sprintf("%s %d-%d %t", f.Kind, f.First, f.Last, f.Critical)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestNothingEarlierReplacesADamagedRepair(t *testing.T) {
	for _, repair := range []bool{false, true} {
		h := history{segments: []s3segments.SegmentInfo{{First: 1, Last: 9}}, end: 9, bases: []base{{seq: 5, repair: repair}}}
		if h.loads() == repair {
			t.Errorf("repair %t: loads %t", repair, h.loads())
		}
	}
}

func TestDueAndOverdue(t *testing.T) {
	then, daily := time.Unix(1e9, 0), Schedule{Interval: DefaultInterval}
	for _, c := range []struct {
		Status
		hours        time.Duration
		due, overdue bool
	}{
		{Status{Schedule: daily, Since: then}, 0, false, false},
		{Status{Schedule: daily, Since: then}, 1, true, false},
		{Status{Schedule: daily, Since: then}, 50, true, true},
		{Status{Schedule: daily, Verified: then}, 23, false, false},
		{Status{Schedule: daily, Verified: then}, 48, true, false},
		{Status{Schedule: daily, Verified: then}, 50, true, true},
		{Status{Verified: then}, 50, false, false},
	} {
		if now := then.Add(c.hours * time.Hour); c.Due(now) != c.due || c.Overdue(now) != c.overdue {
			t.Errorf("%+v: due %t, overdue %t", c, c.Due(now), c.Overdue(now))
		}
	}
}
