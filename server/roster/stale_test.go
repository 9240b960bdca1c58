package roster

import "testing"

func TestRemovalNeedsARecord(t *testing.T) {
	for _, c := range []struct {
		machine string
		absence Absence
		want    bool
	}{
		{"a", Absence{}, false},
		{"a", Absence{Generation: 2}, false},
		{"a", Absence{2, 11}, true},
		{"a", Absence{2, 9}, false}, // it has joined again since
		{"a", Absence{1, 11}, false},
		{"a:removing", Absence{}, false},
		{"a:removing", Absence{Generation: 2}, true},
		{"a:removing", Absence{Generation: 3}, false},
	} {
		known := survey(c.machine).View
		if known.Revision = 10; c.absence.ProvesRemoval("id-a", known) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestOutgrown(t *testing.T) {
	for views, want := range map[[2]string]bool{
		{"a:voter", "a:voter b:voter"}:           true,
		{"a:voter", "a:voter b:learner"}:         false,
		{"a:voter b:learner", "a:voter b:voter"}: false, // a has crashed during the promotion
		{"a:voter c:voter", "a:voter b:voter"}:   false,
	} {
		s := survey(views[0])
		if s.Statuses["id-b"] = (Status{View: survey(views[1]).View}); s.Outgrown(s.Machines[0]) != want {
			t.Errorf("%v: want %v", views, want)
		}
	}
}

func TestPrecedes(t *testing.T) {
	for _, c := range []struct {
		known string
		read  View
		want  bool
	}{
		{"a:voter b:voter", View{Generation: 2, Revision: 9}, true},
		{"a:voter b:voter", View{Generation: 2, Revision: 10}, false},
		{"a:voter b:voter", View{Generation: 3, Revision: 1}, false},
		{"a:voter", View{Generation: 1, Revision: 99}, true},
		{"a:voter", View{Generation: 2, Revision: 9}, false},
	} {
		known := survey(c.known).View
		if known.Revision = 10; c.read.Precedes(known) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
