package roster

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// survey parses machines such as "a:voter b:learner,down c". The options are the role, down, sick (its member does not
// serve), new (its member has never run), lost, removing, left, old (of an earlier generation), zone-a, waiting, newer
// (its version), released (a version without automatic moves), off (those moves) and pending (a change of settings).
func survey(text string) Survey {
	s := Survey{View: View{Generation: 2}, Statuses: map[string]Status{}}
	for i, field := range strings.Fields(text) {
		name, options, _ := strings.Cut(field, ":")
		is := func(option string) bool { return slices.Contains(strings.Split(options, ","), option) }
		m := Machine{ID: "id-" + name, Name: name, AZ: name, Address: fmt.Sprint("192.0.2.", i+1), EtcdPort: 2379, Removing: is("removing")}
		status := Status{Version: "v1.1.0", Quorum: true, View: View{Generation: 2}, Left: is("left")}
		if id := uint64(i + 1); is("voter") || is("learner") {
			s.Members = append(s.Members, Member{ID: id, RaftURL: m.RaftURL(), Learner: is("learner"), Started: !is("new")})
			if status.HasData = !is("lost"); is("lost") {
				status.Lost = id
			} else if !is("sick") && !is("new") {
				status.Serving = id
			}
		}
		status.Settings = &Settings{AutomaticMoves: MovesOn}
		switch {
		case is("waiting"):
			status.Problem = "starting"
		case is("newer"):
			status.Version = "v1.2.0"
		case is("released"):
			status.Settings.AutomaticMoves = ""
		case is("off"):
			status.Settings.AutomaticMoves = MovesOff
		case is("pending"):
			status.Settings.Pending = "a rotation"
		}
		if is("zone-a") {
			m.AZ = "a"
		}
		if is("old") {
			status.View.Generation, status.Version = 1, "v1.0.0"
		}
		if s.Machines = append(s.Machines, m); !is("down") {
			s.Statuses[m.ID] = status
		}
	}
	return s
}

func TestPlan(t *testing.T) {
	for machines, want := range map[string]string{
		"a:voter":                                    "",
		"a:voter b c":                                "add learner b",
		"a:voter b:zone-a c":                         "add learner c",
		"a:voter b:down c:old d:removing":            "",
		"a:voter b:learner":                          "",
		"a:voter b:learner c":                        "add learner c",
		"a:voter b:learner c:learner,new":            "",
		"a:voter b:learner c:learner,down":           "",
		"a:voter b:learner c:learner,removing":       "",
		"a:voter b:learner c:learner":                "promote b",
		"a:voter b:voter c:learner":                  "promote c",
		"a:voter b:voter,sick c:learner":             "",
		"a:voter b:learner,down c":                   "remove member b",
		"a:voter b:learner,new c:learner d":          "add learner d",
		"a:voter b:learner,new c:learner d:learner":  "promote c",
		"a:voter b:learner,new c:voter d:voter":      "remove member b",
		"a:voter b:voter c:voter d":                  "",
		"a:voter b:voter c:voter,down d":             "",
		"a:voter b:voter c:voter,lost":               "remove member c",
		"a:voter b:voter c:voter,removing":           "",
		"a:voter b:voter c:voter,removing,left":      "remove member c",
		"a:voter b:voter c:voter,removing,down":      "remove member c",
		"a:voter b:voter,down c:voter,removing,left": "",
		"a:voter b:voter c:removing,down d":          "forget c",
		"a:voter b:voter d":                          "add learner d",
	} {
		step := Plan(survey(machines))
		if got := strings.TrimSpace(string(step.Action) + " " + step.Machine.Name); got != want {
			t.Errorf("%s: got %q, want %q", machines, got, want)
		}
	}
}

func TestPlanIgnoresTheLossOfAnEarlierMember(t *testing.T) {
	s := survey("a:voter b:voter c:learner,new,lost")
	s.Members[2].ID++
	if step := Plan(s); step != (Step{}) {
		t.Errorf("got %v", step)
	}
}

func TestDutyOf(t *testing.T) {
	for _, c := range []struct {
		machine         string
		quorum, hasData bool
		memberID        uint64
		want            Duty
	}{
		{"a:voter", true, true, 1, Resume},
		{"a", false, true, 1, Resume},
		{"a", true, true, 1, Discard},
		{"a:learner,new", true, true, 7, Discard},
		{"a:learner,new", true, false, 7, Join},
		{"a:learner,new", false, false, 1, Idle},
		{"a:learner", true, false, 1, ReportLoss},
		{"a:voter", true, false, 1, ReportLoss},
		{"a:voter", false, false, 1, Idle},
		{"a", true, false, 0, Idle},
	} {
		s := survey(c.machine)
		current := &s.View
		if !c.quorum {
			current = nil
		}
		if got := DutyOf(s.Machines[0], c.hasData, c.memberID, current); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestQuorumChecks(t *testing.T) {
	for machines, want := range map[string]struct {
		restart, remove bool // of a
		summary         string
	}{
		"a:voter":                          {true, false, "Not yet redundant"},
		"a:voter b:learner":                {true, false, "Not yet redundant"},
		"a:learner b:voter":                {true, true, "Not yet redundant"},
		"a:voter b:voter":                  {false, true, "Not yet redundant"},
		"a:voter b:voter c:voter d:down":   {true, true, "Redundant"},
		"a:voter b:voter c:voter,down":     {false, false, "Degraded"},
		"a:voter b:voter c:voter,sick d":   {false, false, "Degraded"},
		"a:voter b:voter c:voter,removing": {false, false, "Degraded"},
		"a:voter,down b:voter c:voter":     {true, true, "Degraded"},
		"a b:voter c:voter d:voter,down":   {true, true, "Degraded"},
	} {
		s := survey(machines)
		restart, remove := s.CheckRestart(s.Machines[0]), s.CheckRemove(s.Machines[0])
		redundant, summary := s.Redundancy()
		if (restart == nil) != want.restart || (remove == nil) != want.remove || !strings.HasPrefix(summary, want.summary) || redundant != (want.summary == "Redundant") {
			t.Errorf("%s: restart: %v; remove: %v; %s", machines, restart, remove, summary)
		}
	}
}

func TestWaitingVoterIsNotRedundant(t *testing.T) {
	s := survey("a:voter b:voter c:voter")
	status := s.Statuses[s.Machines[1].ID]
	status.Problem = "cannot read the bucket"
	s.Statuses[s.Machines[1].ID] = status
	if redundant, summary := s.Redundancy(); redundant || !strings.HasSuffix(summary, "not ready: b.") {
		t.Error(summary)
	}
}

func TestQuorumIsGone(t *testing.T) {
	for machines, want := range map[string]bool{
		"a:voter,lost b:learner":                 true,
		"a:voter,lost b:voter":                   true,
		"a:voter,lost b:voter,lost c:voter,down": true,
		"a:voter,lost b:voter c:voter,down":      false,
		"a:voter,lost b:voter,down c:voter,down": false,
		"a:voter,sick b:voter,sick c:voter,sick": false,
	} {
		if got, _ := survey(machines).QuorumIsGone(); got != want {
			t.Errorf("%s: got %v", machines, got)
		}
	}
}

func TestCommonVersion(t *testing.T) {
	for machines, want := range map[string]string{"a b c": "v1.1.0", "a b:old c": "", "a b c:down": ""} {
		if got := survey(machines).CommonVersion(); got != want {
			t.Errorf("%s: got %q", machines, got)
		}
	}
}

func TestCheckJoin(t *testing.T) {
	s := survey("a:voter b:removing")
	for m, want := range map[Machine]string{
		s.Machines[0]: "<nil>",
		{ID: "x", Name: "x", Address: "192.0.2.9"}:                 "<nil>",
		{ID: "x", Name: "a", Address: "192.0.2.9"}:                 "named a already exists",
		{ID: "x", Name: "x", Address: "192.0.2.1", EtcdPort: 2379}: "already has the address",
		{ID: "x", Name: "b", Address: "192.0.2.9"}:                 "still being removed",
		{ID: "id-a", Name: "x", Address: "192.0.2.9"}:              "began to join as a",
	} {
		if err := s.CheckJoin(m); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: got %v", m, err)
		}
	}
}

func TestParseToken(t *testing.T) {
	want := Token{CA: strings.Repeat("0a", 32), Secret: rand.Text()}
	text := want.Text()
	if got, err := ParseToken(" " + text[:40] + "\r\n" + text[40:] + "\r\n"); err != nil || got != want {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range []string{"", text[1:], text[:len(text)-1], "rdt_id_" + want.Secret} {
		if _, err := ParseToken(bad); !IsRefusal(err) || strings.Contains(err.Error(), want.Secret[:20]) {
			t.Errorf("%q: got %v", bad, err)
		}
	}
}

func TestRedundancyNamesTheNextStep(t *testing.T) {
	for machines, want := range map[string]string{
		"a:voter b:voter c:voter,down":        "Bring back or replace c.",
		"a:voter b:voter c:voter,down d:down": "Bring back or replace c.",
		"a:voter b:voter c:voter,down d":      "Bring back c, or run `redoubt server remove c` so that d gets its vote.",
		"a:voter b:voter c:voter,down d e":    "so that d or e gets its vote.",
		"a:voter b:voter c:removing d:down":   "once 3 machines are running.",
		"a:voter b:voter d":                   "once they have caught up.",
		"a:voter b:voter d:learner":           "once they have caught up.",
	} {
		if redundant, summary := survey(machines).Redundancy(); redundant || !strings.HasSuffix(summary, want) {
			t.Errorf("%s: got %q, want %q at the end", machines, summary, want)
		}
	}
}
