package agent

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestHold(t *testing.T) {
	const pid = 7
	type reading struct {
		revision int64
		assigned *fleet.Assignment
	}
	launched, older := run(2, "v2"), run(1, "v1")
	for name, tc := range map[string]struct {
		stored   map[string]int
		readings []reading
		held     bool
	}{
		"unassigned":                 {nil, []reading{{101, nil}}, false},
		"an empty etcd":              {nil, []reading{{1, nil}}, true},
		"a restored etcd":            {nil, []reading{{50, older}}, true},
		"the revision catches up":    {nil, []reading{{1, nil}, {200, nil}}, true},
		"an explicit stop":           {nil, []reading{{50, older}, {51, stopped()}}, false},
		"the real etcd returns":      {nil, []reading{{1, nil}, {100, launched}, {101, run(3, "v3")}}, false},
		"held by the previous agent": {map[string]int{"n": pid}, []reading{{101, nil}}, true},
		"an earlier process was":     {map[string]int{"n": pid - 1}, []reading{{101, nil}}, false},
	} {
		c, h, now := newCore(pacing{}, time.Minute, func() float64 { return 0 }), holds{Revision: 100, PIDs: tc.stored}, time.Now()
		c.started(step{node: "n", assignment: *launched}, pid, now)
		for _, r := range tc.readings {
			var all []fleet.Assignment
			if r.assigned != nil {
				all = append(all, *r.assigned)
			}
			h = c.hold(h, all, r.revision)
			c.assign(all, now)
		}
		steps, _ := c.next(now)
		if s := c.statuses()[0]; (len(steps) == 0) != tc.held || tc.held && s.Generation != 0 {
			t.Errorf("%s: steps %v, status %+v", name, steps, s)
		}
		c.exited("n", fleet.Exit{}, now)
		c.settled("n")
		if steps, _ := c.next(now); len(steps) != 1 {
			t.Errorf("%s: after its exit, steps %v", name, steps)
		}
	}
}

func TestHoldWhileTheRevisionRises(t *testing.T) {
	explicit := func(a *fleet.Assignment) []fleet.Assignment {
		a.ExplicitStop = true
		return []fleet.Assignment{*a}
	}
	launched := explicit(run(5, "v2"))
	for name, tc := range map[string]struct {
		readings [][]fleet.Assignment
		held     bool
	}{
		"deleted":                             {[][]fleet.Assignment{launched, nil, nil}, true},
		"deleted while the agent was down":    {[][]fleet.Assignment{nil}, true},
		"restored":                            {[][]fleet.Assignment{launched, explicit(run(1, "v1")), explicit(run(1, "v1"))}, true},
		"upgraded":                            {[][]fleet.Assignment{launched, explicit(run(6, "v3"))}, false},
		"upgraded after a harmless restore":   {[][]fleet.Assignment{explicit(run(1, "v2")), explicit(run(2, "v3"))}, false},
		"stopped, then removed":               {[][]fleet.Assignment{launched, explicit(stopped()), nil}, false},
		"removed by a writer with no promise": {[][]fleet.Assignment{{*run(6, "v2")}, nil}, false},
	} {
		c, h, now := newCore(pacing{}, time.Minute, func() float64 { return 0 }), holds{}, time.Now()
		c.started(step{node: "n", assignment: launched[0]}, 7, now)
		for _, all := range tc.readings {
			h = c.hold(h, all, h.Revision+1)
			c.assign(all, now)
		}
		if steps, _ := c.next(now); (len(steps) == 0) != tc.held {
			t.Errorf("%s: steps %v", name, steps)
		}
	}
}
