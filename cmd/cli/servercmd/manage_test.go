package servercmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/server/roster"
)

func TestRemovalAsksForNoSecondReplacement(t *testing.T) {
	v := roster.View{Machines: []roster.Machine{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "e", Removing: true}}}
	if got := removalResult(v, "c"); !strings.Contains(got, "\nTo replace it, run `redoubt server token` on a server.\n") {
		t.Errorf("without a replacement:\n%s", got)
	}
	v.Machines = append(v.Machines, roster.Machine{Name: "d"})
	if got := removalResult(v, "c"); strings.Contains(got, "To replace it") || !strings.Contains(got, "3 servers remain") {
		t.Errorf("after d has joined:\n%s", got)
	}
}

func TestJoinCommandRemindsOfZones(t *testing.T) {
	for zone, want := range map[string]string{"b": "", "z2": "The servers have zones (b in z2). Add --az"} {
		var stdout, stderr strings.Builder
		cmd := new(cobra.Command)
		cmd.SetOut(&stdout)
		cmd.SetErr(&stderr)
		err := printJoin(cmd, roster.View{Machines: []roster.Machine{{Name: "a", AZ: "a"}, {Name: "b", AZ: zone}}}, "join")
		if err != nil || stdout.String() != "join\n" || !strings.HasPrefix(stderr.String(), want) || want == "" && stderr.Len() > 0 {
			t.Errorf("zone %s: got %v, %q and %q", zone, err, &stdout, &stderr)
		}
	}
}
