package mover

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
)

func TestMostWitnessesMakeAPortUnreachable(t *testing.T) {
	// One character per machine: it connects (+), fails (-) or is silent (?).
	for answers, want := range map[string]string{
		"+++": "", "++?": "", "++-": "", "-": "", "+-": "", "++--": "", "-??": "",
		"+--": "b and c cannot connect to x:1", "-?-": "a and c cannot connect to x:1", "+?-": "c cannot connect to x:1",
	} {
		synctest.Test(t, func(t *testing.T) {
			var machines []roster.Machine
			for i := range answers {
				machines = append(machines, roster.Machine{Name: "abcd"[i : i+1]})
			}
			began := time.Now()
			got := pollWitnesses(t.Context(), machines, "x:1", func(ctx context.Context, m roster.Machine) rolemove.Result {
				result, answers := map[byte]rolemove.Result{'+': rolemove.Works, '-': rolemove.Fails}[answers[m.Name[0]-'a']]
				if !answers {
					<-ctx.Done()
				}
				return result
			})
			if got != want || answers == "++?" && time.Since(began) > 0 {
				t.Errorf("%s: %q after %v, want %q", answers, got, time.Since(began), want)
			}
		})
	}
}

func TestWithoutBucket(t *testing.T) {
	hosts := fleet.Overview{
		Hosts: map[string]fleet.Host{
			"a": {}, "b": {Unfit: &fleet.Unfitness{NoBucket: "no route"}}, "c": {Unfit: &fleet.Unfitness{Unreachable: "a filter"}},
		},
		Assigned: map[string]map[string]fleet.Assignment{"a": {"fit": {}}, "b": {"cut": {}}, "c": {"filtered": {}}},
	}
	for _, c := range []struct{ replica, primary, want string }{
		{"cut", "fit", "no route"}, {"cut", "filtered", ""}, {"fit", "cut", ""}, {"unmanaged", "fit", ""},
	} {
		if got := WithoutBucket(hosts, c.replica, c.primary); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
