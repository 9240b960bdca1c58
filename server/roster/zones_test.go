package roster

import (
	"slices"
	"strings"
	"testing"
)

func TestPlanSpansZones(t *testing.T) {
	for others, want := range map[string]string{
		"c:voter":                         "",
		"c:voter d":                       "add learner d",
		"c:voter d:zone-a":                "",
		"c:voter d:zone-a e":              "add learner e",
		"c:voter,zone-a d":                "add learner d",
		"c:voter d:down e:old f:removing": "",
		"c:voter d:waiting e:released":    "",
		"c:voter,down d":                  "",
		"c:voter,sick d":                  "",
		"c:voter,waiting d":               "",
		"c:voter,released d":              "",
		"c:voter,newer d":                 "",
		"c:voter,pending d":               "",
		"c:voter,off d":                   "",
		"c:voter d:learner,new e":         "",
		"c:voter d:learner":               "promote d",
		"c:voter,down d:learner":          "",
		"c:voter,off d:learner":           "remove member d",
		"c:voter d:learner,down":          "",
		"c:voter d:learner,down e":        "remove member d",
		"c:voter d:learner,lost":          "remove member d",
		"c:voter d:learner,zone-a":        "remove member d",
		"c:voter d:voter":                 "remove member b",
		"c:voter,off d:voter":             "remove member b",
		"c:voter d:voter,down":            "",
		"c:voter,sick d:voter":            "",
		"c:voter d:voter,lost":            "remove member d",
		"c:voter,removing,down d:voter":   "remove member c",
	} {
		step := Plan(survey("a:voter b:voter,zone-a " + others))
		if got := strings.TrimSpace(string(step.Action) + " " + step.Machine.Name); got != want {
			t.Errorf("%s: got %q, want %q", others, got, want)
		}
	}
	s := survey("a:voter b:voter,zone-a c:voter d")
	if s.Recovering = true; Plan(s) != (Step{}) {
		t.Error("a vote moves during a recovery")
	}
}

func TestSlowVoterOfACrowdedZoneLosesItsVote(t *testing.T) {
	for slow, want := range map[string]string{"a": "a", "b": "b", "c": "b"} {
		s := survey("a:voter b:voter,zone-a c:voter d:voter")
		m, _ := s.ByName(slow)
		status := s.Statuses[m.ID]
		status.DiskWasSlow = true
		s.Statuses[m.ID] = status
		if got := Plan(s); got.Action != RemoveMember || got.Machine.Name != want {
			t.Errorf("%s was slow: got %+v", slow, got)
		}
	}
}

// take carries a step out, with a learner that catches up at once.
func (s *Survey) take(step Step) {
	m := step.Machine
	s.Members = slices.DeleteFunc(s.Members, func(e Member) bool { return e.RaftURL == m.RaftURL() })
	if step.Action != RemoveMember {
		status := s.Statuses[m.ID]
		status.Serving = uint64(slices.Index(s.Machines, m) + 1)
		s.Statuses[m.ID] = status
		s.Members = append(s.Members, Member{ID: status.Serving, RaftURL: m.RaftURL(), Learner: step.Action == AddLearner, Started: true})
	}
}

func countZones(all []Machine) int {
	zones := map[string]bool{}
	for _, m := range all {
		zones[m.AZ] = true
	}
	return len(zones)
}

// Five machines are in three zones in every possible way, with the last in zone x. Each crashes before each step, and returns later.
func TestVotesMoveThroughACrashAtEachStep(t *testing.T) {
	const layouts, machines, steps = 3 * 3 * 3 * 3, 5, 6
	for i := range layouts * machines * steps {
		s := survey("a:voter b:voter c:voter d e")
		for j, layout := 0, i%layouts; j < machines; j, layout = j+1, layout/3 {
			s.Machines[j].AZ = string("xyz"[layout%3])
		}
		victim, before := s.Machines[i/layouts%machines], i/layouts/machines
		run := func(steps int) {
			for ; steps > 0 && Plan(s) != (Step{}); steps-- {
				step, was := Plan(s), s.With(Voter)
				s.take(step)
				now := s.With(Voter)
				if len(now) < Voters || countZones(now) < countZones(was) || !slices.Equal(now, was) && len(filter(now, s.Healthy)) < len(now) {
					t.Fatalf("%s crashes after %d steps: %v turns the voters %v into %v", victim.Name, before, step, was, now)
				}
			}
		}
		run(before)
		status := s.Statuses[victim.ID]
		delete(s.Statuses, victim.ID)
		run(2 * steps)
		s.Statuses[victim.ID] = status
		run(2 * steps)
		if Plan(s) != (Step{}) || len(s.Members) != Voters || countZones(s.With(Voter)) != countZones(s.Machines) {
			t.Fatalf("%s crashes after %d steps: the result is %+v", victim.Name, before, s.View)
		}
	}
}
