package etcdstate

import (
	"context"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestLastCheckSparesOnlyNeedlessWork(t *testing.T) {
	v := roster.View{Generation: 1}
	for i, name := range []string{"a", "b", "c"} {
		m := roster.Machine{ID: name, Name: name, AZ: name, Address: name}
		v.Machines, v.Members = append(v.Machines, m), append(v.Members, roster.Member{ID: uint64(i + 1), RaftURL: m.RaftURL(), Started: true})
	}
	recovered := v
	recovered.Generation++
	well := &roster.Status{View: v, Quorum: true, Serving: 3}
	bubble.Test(t, func(t *testing.T) {
		check := func(age time.Duration, h member.Health) *LastCheck { return &LastCheck{time.Now().Add(-age), v, h} }
		leader := check(timing.Tick, member.Health{Leader: true})
		for name, c := range map[string]struct {
			last                    *LastCheck
			third                   *roster.Status
			settled, space, follows bool
		}{
			"no check":           {nil, well, false, false, false},
			"an old check":       {check(2*timing.Tick, member.Health{}), well, false, false, false},
			"a follower":         {check(timing.Tick, member.Health{}), nil, true, true, true},
			"full":               {check(timing.Tick, member.Health{Full: true}), nil, true, false, true},
			"fragmented":         {check(timing.Tick, member.Health{Size: 90, Quota: 100}), nil, true, false, true},
			"the leader":         {leader, well, true, true, false},
			"a silent machine":   {leader, nil, true, true, false},
			"a lost disk":        {leader, &roster.Status{View: v, Quorum: true, Lost: 3}, false, true, false},
			"a later generation": {leader, &roster.Status{View: recovered, Quorum: true}, false, true, false},
		} {
			settled := c.last.MembersAreSettled(t.Context(), func(context.Context, roster.View) roster.Survey {
				s := roster.Survey{View: v, Statuses: map[string]roster.Status{"a": {View: v, Quorum: true, Serving: 1}, "b": {View: v, Quorum: true, Serving: 2}}}
				if c.third != nil {
					s.Statuses["c"] = *c.third
				}
				return s
			})
			if settled != c.settled || c.last.SpaceIsFine() != c.space || c.last.Follows() != c.follows {
				t.Errorf("%s: settled %v, space is fine %v, follows %v", name, settled, c.last.SpaceIsFine(), c.last.Follows())
			}
		}
	})
}
